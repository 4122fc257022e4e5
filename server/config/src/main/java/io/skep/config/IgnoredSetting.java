package io.skep.config;

/** A dockerd setting that was accepted but has no effect in Skep. */
record IgnoredSetting(DockerdOnlyOption key, SettingSource source) {
    @Override
    public String toString() {
        String name = source instanceof SettingSource.Flag flag ? flag.name() : String.valueOf(key.key());
        return source + ": " + name + " has no effect: " + key.hint();
    }
}
