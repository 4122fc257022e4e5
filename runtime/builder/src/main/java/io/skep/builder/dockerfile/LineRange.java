package io.skep.builder.dockerfile;

/** An inclusive range of Dockerfile lines, numbered from 1. */
public record LineRange(int first, int last) {
    public static final LineRange NONE = new LineRange(0, 0);
}
