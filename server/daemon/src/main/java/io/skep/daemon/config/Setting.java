package io.skep.daemon.config;

/**
 * A raw value and its source.
 *
 * @param text the value in the syntax of the key's flag
 */
record Setting(String text, Source source) {}
