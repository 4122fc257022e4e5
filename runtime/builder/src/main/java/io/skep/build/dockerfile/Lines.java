package io.skep.build.dockerfile;

/** Lines of a Dockerfile, counted from 1; both ends belong to them. */
public record Lines(int first, int last) {
    public static final Lines NONE = new Lines(0, 0);
}
