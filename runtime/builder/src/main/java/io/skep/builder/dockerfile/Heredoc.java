package io.skep.builder.dockerfile;

/**
 * A here-document that follows an instruction.
 *
 * @param name the delimiter
 * @param expand whether variables are expanded; false if the delimiter is quoted
 */
public record Heredoc(String name, boolean expand, String content) {}
