package io.skep.apitypes.volume;

/**
 * A file or directory of a volume or of its backup.
 *
 * @param path starts at the volume's root
 * @param at selects a backup, as {@code latest} or a time in RFC 3339 format; without it, a download reads the live
 *     volume, and a restore the latest backup; a restore also takes the name of a deployment's copy,
 *     {@code STACK.before-N}
 * @param cluster the ID of another cluster whose backup to read; only for administrators
 */
public record VolumeFileQuery(String path, String at, String cluster) {}
