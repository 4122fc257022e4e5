package io.skep.daemon.config;

/** A setting of dockerd that was accepted, as it changes nothing here. */
record ForeignSetting(ForeignKey key, Source source) {
    @Override
    public String toString() {
        String name = source instanceof Source.Flag flag ? flag.name() : String.valueOf(key.key());
        return source + ": " + name + " changes nothing: " + key.hint();
    }
}
