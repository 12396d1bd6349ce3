# Sidekiq as a producer or a worker for queues.py. A worker prints the number of each job.
# Usage: sidekiq_jobs.rb produce PORT COUNT RATE, or sidekiq_jobs.rb work PORT
require "sidekiq"

ENV["REDIS_URL"] ||= "redis://127.0.0.1:#{ARGV[1]}/0"
Sidekiq.logger = Logger.new($stderr, level: :warn)

class Job
  include Sidekiq::Worker

  def perform(number)
    $stdout.syswrite("#{number}\n")
  end
end

unless Sidekiq.server?
  exec("sidekiq", "-c", "8", "-t", "1", "-r", File.expand_path(__FILE__)) if ARGV[0] == "work"
  start = Time.now
  (0...Integer(ARGV[2])).each_slice(10) do |numbers|
    sleep [0, start + numbers.first / Float(ARGV[3]) - Time.now].max
    Sidekiq::Client.push_bulk("class" => Job, "args" => numbers.map { |number| [number] })
  rescue Redis::BaseError => e
    warn e.message
    sleep 0.1
    retry
  end
end
