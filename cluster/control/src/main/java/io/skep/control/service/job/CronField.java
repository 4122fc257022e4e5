package io.skep.control.service.job;

import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** One field of a cron expression. Its values are parsed into a bit set. */
enum CronField {
    SECOND("second", 0, 59),
    MINUTE("minute", 0, 59),
    HOUR("hour", 0, 23),
    DAY_OF_MONTH("day of month", 1, 31),
    MONTH("month", 1, 12),
    /** Both 0 and 7 are Sunday. */
    DAY_OF_WEEK("day of week", 0, 7);

    private static final Pattern NUMBER = Pattern.compile("[0-9]{1,4}");
    private static final List<String> MONTHS =
            List.of("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec");
    private static final List<String> DAYS = List.of("sun", "mon", "tue", "wed", "thu", "fri", "sat");

    private final String title;
    private final int min;
    private final int max;

    CronField(String title, int min, int max) {
        this.title = title;
        this.min = min;
        this.max = max;
    }

    /** Parses a list of values, ranges and steps. */
    long parse(String text) {
        long values = 0;
        for (String item : text.toLowerCase(Locale.ROOT).split(",", -1)) {
            values |= parseItem(item);
        }
        return this == DAY_OF_WEEK && (values & 1L << max) != 0 ? values | 1 : values;
    }

    private long parseItem(String item) {
        String[] rangeAndStep = item.split("/", 2);
        String[] ends = rangeAndStep[0].split("-", 2);
        boolean stepped = rangeAndStep.length == 2;
        // An open range stops at Saturday, so that it does not include Sunday again as 7.
        int end = this == DAY_OF_WEEK ? max - 1 : max;
        int first = min;
        int last = end;
        if (!rangeAndStep[0].equals("*")) {
            first = value(ends[0]);
            last = ends.length == 2 ? value(ends[1]) : stepped ? Math.max(first, end) : first;
        }
        if (this == DAY_OF_WEEK && last == 0 && first > 0) {
            last = max;
        }
        if (first > last) {
            throw new IllegalArgumentException("the " + title + " range \"" + item + "\" ends before it starts");
        }
        int step = stepped ? step(rangeAndStep[1]) : 1;
        long values = 0;
        for (int value = first; value <= last; value += step) {
            values |= 1L << value;
        }
        return values;
    }

    private int step(String text) {
        int step = NUMBER.matcher(text).matches() ? Integer.parseInt(text) : 0;
        if (step < 1 || step > max + 1) {
            throw new IllegalArgumentException(
                    "invalid " + title + " step \"" + text + "\": expected 1 to " + (max + 1));
        }
        return step;
    }

    private int value(String text) {
        List<String> names = this == MONTH ? MONTHS : this == DAY_OF_WEEK ? DAYS : List.of();
        if (names.contains(text)) {
            return min + names.indexOf(text);
        }
        int value = NUMBER.matcher(text).matches() ? Integer.parseInt(text) : -1;
        if (value < min || value > max) {
            throw new IllegalArgumentException("invalid " + title + " \"" + text + "\": expected " + min + " to " + max
                    + (names.isEmpty() ? "" : ", or " + names.getFirst() + " to " + names.getLast()));
        }
        return value;
    }
}
