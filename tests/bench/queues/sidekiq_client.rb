# A Sidekiq producer or worker for queues.py, which appends a byte to $PROGRESS for each job.
# Usage: sidekiq_client.rb add|work QUEUE THREADS URL
# The program runs until it is killed or a call fails.
require "sidekiq"

Redis.silence_deprecations = true
Sidekiq.logger = Logger.new($stderr, level: :warn)
PROGRESS = File.open(ENV.fetch("PROGRESS"), "a")

class Mail
  include Sidekiq::Worker

  def perform(_to, _text)
    PROGRESS.syswrite(".")
  end
end

if Sidekiq.server?
  Sidekiq.error_handlers << ->(_error, _context) { exit!(1) }
else
  role, queue, threads, ENV["REDIS_URL"] = ARGV
  exec("sidekiq", "-c", threads, "-q", queue, "-r", File.expand_path(__FILE__)) if role == "work"
  Sidekiq.redis = { size: Integer(threads) }
  Thread.abort_on_exception = true
  Array.new(Integer(threads)) do
    Thread.new do
      loop do
        Mail.set(queue: queue).perform_async("user@example.com", "x" * 150)
        PROGRESS.syswrite(".")
      end
    end
  end.each(&:join)
end
