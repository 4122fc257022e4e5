package io.skep.build.dockerfile;

/**
 * A text that stands below its instruction.
 *
 * @param name the word that ends it
 * @param expand whether variables in it are replaced: not when the name is quoted
 */
public record Heredoc(String name, boolean expand, String content) {}
