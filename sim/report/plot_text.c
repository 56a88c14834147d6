// SPDX-License-Identifier: Apache-2.0
/* plot_text.c - draws a plot on a terminal: each line has a letter, which the legend below
 * explains */
#include "sim/report/result.h"

#include "sim/report/axis.h"
#include "sim/report/report_data.h"

#include <math.h>
#include <string.h>

enum { WIDTH = 64, HEIGHT = 14, LABEL = 9 };

struct canvas {
    char cell[HEIGHT + 1][WIDTH + 1];
    struct axis x, y;
};

static void canvas_put(struct canvas *canvas, double x, double y, char mark)
{
    double column = axis_place(&canvas->x, x) * (double)WIDTH,
           row = axis_place(&canvas->y, y) * (double)HEIGHT;

    if (!isfinite(column) || !isfinite(row) || column < 0 || row < 0 || column > (double)WIDTH ||
        row > (double)HEIGHT)
        return;
    char *cell = &canvas->cell[HEIGHT - lround(row)][lround(column)];
    *cell = *cell == ' ' || *cell == '.' || *cell == mark ? mark : '*';
}

/* Draws a line: its letter at each point, and dots in between. */
static void canvas_draw(struct canvas *canvas, const struct series *series, char mark)
{
    for (size_t i = 1; i < series->points; i++) {
        const double *from = &series->xy[2 * (i - 1)], *to = &series->xy[2 * i];

        for (int step = 1; step < WIDTH; step++) {
            double part = (double)step / (double)WIDTH;
            double x = from[0] + (to[0] - from[0]) * part, y = from[1] + (to[1] - from[1]) * part;
            long row = HEIGHT - lround(axis_place(&canvas->y, y) * (double)HEIGHT);
            long column = lround(axis_place(&canvas->x, x) * (double)WIDTH);

            if (isfinite(y) && row >= 0 && row <= HEIGHT && column >= 0 && column <= WIDTH &&
                canvas->cell[row][column] == ' ')
                canvas->cell[row][column] = '.';
        }
    }
    for (size_t i = 0; i < series->points; i++)
        canvas_put(canvas, series->xy[2 * i], series->xy[2 * i + 1], mark);
}

/* Returns the label of the tick in this row, or "". */
static const char *row_label(const struct axis *axis, int row)
{
    for (size_t i = 0; i < axis->ticks; i++)
        if (axis->tick[i].is_labelled &&
            HEIGHT - lround(axis_place(axis, axis->tick[i].at) * (double)HEIGHT) == row)
            return axis->tick[i].label;
    return "";
}

static void write_columns(FILE *file, const struct axis *axis)
{
    char line[WIDTH + 2 * AXIS_LABEL_BYTES];
    size_t used = 0;

    memset(line, ' ', sizeof(line));
    for (size_t i = 0; i < axis->ticks; i++) {
        size_t at = (size_t)lround(axis_place(axis, axis->tick[i].at) * (double)WIDTH);
        size_t len = strlen(axis->tick[i].label);

        if (!axis->tick[i].is_labelled || (used > 0 && at <= used))
            continue;
        memcpy(line + at, axis->tick[i].label, len);
        used = at + len;
    }
    fprintf(file, "%*s  %.*s\n", LABEL, "", (int)used, line);
}

void report_write_plot(FILE *file, const struct plot *plot)
{
    struct canvas canvas = {.x = axis_begin(plot->is_log_x), .y = axis_begin(plot->is_log_y)};

    memset(canvas.cell, ' ', sizeof(canvas.cell));
    for (size_t i = 0; i < plot->series_count; i++)
        for (size_t k = 0; k < plot->series[i].points; k++) {
            axis_add(&canvas.x, plot->series[i].xy[2 * k]);
            axis_add(&canvas.y, plot->series[i].xy[2 * k + 1]);
        }
    axis_finish(&canvas.x);
    axis_finish(&canvas.y);
    for (size_t i = 0; i < plot->series_count; i++)
        canvas_draw(&canvas, &plot->series[i], (char)('a' + i % 26));
    fprintf(file, "\n%s\n", plot->y_label);
    for (int row = 0; row <= HEIGHT; row++) {
        int len = WIDTH + 1;

        while (len > 0 && canvas.cell[row][len - 1] == ' ')
            len--;
        fprintf(file, "%*s |%.*s\n", LABEL, row_label(&canvas.y, row), len, canvas.cell[row]);
    }
    write_columns(file, &canvas.x);
    fprintf(file, "%*s  %s\n", LABEL, "", plot->x_label);
    for (size_t i = 0; i < plot->series_count && plot->series_count > 1; i++)
        fprintf(file, "%*s  %c  %s\n", LABEL, "", (char)('a' + i % 26), plot->series[i].name);
}
