package io.skep.config;

/**
 * A raw value and its source.
 *
 * @param text the value in the syntax of the key's flag
 */
record RawSetting(String text, SettingSource source) {}
