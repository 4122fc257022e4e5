package io.skep.engine.volume;

import io.skep.engine.record.Volume;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Recognizes the volumes that keep what a rollback, a restore, an import or shipped files have replaced. Each is the
 * only copy of that data, and no container uses it.
 *
 * <p>The name decides, because it also covers the volumes of earlier releases, and those whose record was rebuilt.
 */
public final class SetAsideVolumes {
    private static final Pattern NAME = Pattern.compile("(.+)\\.(replaced|failed)-[0-9]{8}T[0-9]{6}Z(-[0-9]+)?");

    private SetAsideVolumes() {}

    public static boolean includes(Volume volume) {
        return VolumeGeneration.appliesTo(volume)
                && NAME.matcher(volume.getName()).matches();
    }

    /** Returns the name of the volume whose data a volume keeps, or else its own name. */
    public static String originalName(String name) {
        Matcher matcher = NAME.matcher(name);
        return matcher.matches() ? matcher.group(1) : name;
    }
}
