package io.skep.apitypes.files;

/**
 * The owner of shipped files.
 *
 * @param stack the stack's name; required
 */
public record FilesOfStack(String stack) {}
