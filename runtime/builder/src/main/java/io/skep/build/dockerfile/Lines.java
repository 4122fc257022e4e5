package io.skep.build.dockerfile;

/** An inclusive range of Dockerfile lines, numbered from 1. */
public record Lines(int first, int last) {
    public static final Lines NONE = new Lines(0, 0);
}
