package io.skep.compose.file;

import java.util.ArrayList;
import java.util.List;

/**
 * Splits a command into words as {@code docker stack deploy} does: with a shell's quotes, but none of its operators.
 */
public final class CommandWords {
    private CommandWords() {}

    /**
     * Returns the words.
     *
     * @throws IllegalArgumentException if a quote is not closed
     */
    public static List<String> split(String command) {
        List<String> words = new ArrayList<>();
        StringBuilder word = new StringBuilder();
        boolean inWord = false;
        char quote = 0;
        int at = 0;
        while (at < command.length()) {
            char c = command.charAt(at++);
            if (quote == 0 && " \t\r\n".indexOf(c) >= 0) {
                if (inWord) {
                    words.add(word.toString());
                }
                word.setLength(0);
                inWord = false;
            } else if (c == '#' && !inWord) {
                int end = command.indexOf('\n', at);
                at = end < 0 ? command.length() : end;
            } else {
                inWord = true;
                if (c == '\\' && quote != '\'') {
                    if (at == command.length()) {
                        throw new IllegalArgumentException("the command ends with a backslash");
                    }
                    word.append(command.charAt(at++));
                } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
                    quote = quote == 0 ? c : 0;
                } else {
                    word.append(c);
                }
            }
        }
        if (quote != 0) {
            throw new IllegalArgumentException("the command has no closing " + quote);
        }
        if (inWord) {
            words.add(word.toString());
        }
        return words;
    }
}
