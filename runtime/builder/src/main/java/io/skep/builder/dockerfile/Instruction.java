package io.skep.builder.dockerfile;

import java.util.List;

/**
 * An instruction split into keyword, flags and arguments, but not yet interpreted.
 *
 * @param keyword in upper case
 * @param flags the leading words that start with two dashes
 * @param rest the text after the flags
 * @param text the whole instruction on one line, for progress output
 */
record Instruction(
        String keyword, List<String> flags, String rest, List<Heredoc> heredocs, String text, LineRange lines) {}
