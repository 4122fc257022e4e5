package io.skep.daemon.config;

/** A dockerd setting that was accepted but has no effect in Skep. */
record ForeignSetting(ForeignKey key, Source source) {
    @Override
    public String toString() {
        String name = source instanceof Source.Flag flag ? flag.name() : String.valueOf(key.key());
        return source + ": " + name + " has no effect: " + key.hint();
    }
}
