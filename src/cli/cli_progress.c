/* cli_progress.c: the progress bar, and the clock that it and all polling use. */
#include "cli_room.h"

#include <time.h>
#include <unistd.h>

#define BAR_WIDTH 30 /* characters */

double cli_now_s(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

void cli_sleep_ms(int64_t ms)
{
    (void)nanosleep(&(struct timespec){ms / 1000, ms % 1000 * 1000000}, NULL);
}

void cli_bar_begin(struct cli_bar *bar, const char *what, unsigned long total)
{
    *bar = (struct cli_bar){.what = what, .total = total, .is_terminal = isatty(STDERR_FILENO)};
    bar->started_s = bar->shown_s = cli_now_s();
}

void cli_bar_show(struct cli_bar *bar, unsigned long done, bool is_end)
{
    static const char full[] = "##############################",
                      none[] = "                              ";
    double now = cli_now_s(), took = now - bar->started_s;
    double rate = took > 0 ? (double)done / took : 0;
    char text[40];
    int filled = bar->total ? (int)(done * BAR_WIDTH / bar->total) : BAR_WIDTH;

    if (!is_end && now - bar->shown_s < (bar->is_terminal ? 0.1 : 10))
        return;
    bar->shown_s = now;
    snprintf(text, sizeof(text), "%.0f/s", rate);
    if (bar->is_terminal)
        fprintf(stderr, "\r%s [%.*s%.*s] %lu/%lu  %s  %.0f s left  ", bar->what, filled, full,
                BAR_WIDTH - filled, none, done, bar->total, bar->note ? bar->note : text,
                rate > 0 ? (double)(bar->total - done) / rate : 0);
    else
        fprintf(stderr, "%s %lu/%lu  %s", bar->what, done, bar->total,
                bar->note ? bar->note : text);
    if (is_end || !bar->is_terminal)
        fputc('\n', stderr);
    fflush(stderr);
}
