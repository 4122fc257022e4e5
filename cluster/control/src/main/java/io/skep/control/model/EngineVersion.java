package io.skep.control.model;

import io.skep.wire.Node;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The version of a node that runs Docker Engine. */
public record EngineVersion(int major, int minor, int patch) {
    private static final Pattern FORMAT = Pattern.compile("([0-9]{1,4})\\.([0-9]{1,4})\\.([0-9]{1,4})");

    /** Returns null for a Skep node and for a version that cannot be read, such as that of a development build. */
    public static @Nullable EngineVersion of(Node node) {
        Matcher matcher = FORMAT.matcher(node.getDescription().getEngine().getEngineVersion());
        return NodeCapabilities.isSkep(node) || !matcher.lookingAt()
                ? null
                : new EngineVersion(
                        Integer.parseInt(matcher.group(1)),
                        Integer.parseInt(matcher.group(2)),
                        Integer.parseInt(matcher.group(3)));
    }

    @Override
    public String toString() {
        return major + "." + minor + "." + patch;
    }
}
