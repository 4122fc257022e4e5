package io.skep.build.dockerfile;

import java.util.List;

/**
 * An instruction as it is written.
 *
 * @param keyword in upper case
 * @param flags words at the begin that start with two dashes
 * @param rest all that follows them
 * @param text all of it on one line, as builds show it
 */
record Instruction(String keyword, List<String> flags, String rest, List<Heredoc> heredocs, String text, Lines lines) {}
