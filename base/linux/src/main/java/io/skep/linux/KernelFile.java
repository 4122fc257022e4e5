package io.skep.linux;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The text of a small file in /proc or /sys. A metrics scrape reads thousands of them, so this avoids channels, regular
 * expressions and a separate check for existence.
 *
 * @param text empty if the file is missing or unreadable
 */
public record KernelFile(String text) {
    public static KernelFile read(String path) {
        try (FileInputStream in = new FileInputStream(path)) {
            byte[] buffer = new byte[2048];
            int length = 0;
            for (int count; (count = in.read(buffer, length, buffer.length - length)) > 0; ) {
                length += count;
                if (length == buffer.length) {
                    buffer = Arrays.copyOf(buffer, length * 2);
                }
            }
            return new KernelFile(new String(buffer, 0, length, StandardCharsets.ISO_8859_1));
        } catch (IOException _) {
            return new KernelFile("");
        }
    }

    public boolean isEmpty() {
        return text.isEmpty();
    }

    /** Returns the unsigned number that the file starts with, or 0, as for {@code max}. */
    public long number() {
        return numberAt(text, 0);
    }

    /** Returns the number after the first word of a line, such as {@code MemTotal:}, or 0. */
    public long number(String key) {
        for (int at = text.indexOf(key); at >= 0; at = text.indexOf(key, at + 1)) {
            int end = at + key.length();
            if ((at == 0 || text.charAt(at - 1) == '\n') && end < text.length() && text.charAt(end) <= ' ') {
                return numberAt(text, end);
            }
        }
        return 0;
    }

    /** Returns the words of each line that has any. */
    public List<List<String>> rows() {
        List<List<String>> rows = new ArrayList<>();
        List<String> row = new ArrayList<>();
        int start = 0;
        for (int at = 0; at <= text.length(); at++) {
            char next = at < text.length() ? text.charAt(at) : '\n';
            if (next > ' ') {
                continue;
            }
            if (at > start) {
                row.add(text.substring(start, at));
            }
            start = at + 1;
            if (next == '\n' && !row.isEmpty()) {
                rows.add(row);
                row = new ArrayList<>();
            }
        }
        return rows;
    }

    /** Returns the unsigned number at a position, after blanks; 0 if there is none. */
    public static long numberAt(String text, int from) {
        int at = from;
        while (at < text.length() && (text.charAt(at) == ' ' || text.charAt(at) == '\t')) {
            at++;
        }
        long number = 0;
        for (; at < text.length() && text.charAt(at) >= '0' && text.charAt(at) <= '9'; at++) {
            number = number * 10 + text.charAt(at) - '0';
        }
        return number;
    }
}
