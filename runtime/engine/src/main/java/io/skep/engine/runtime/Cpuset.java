package io.skep.engine.runtime;

import io.skep.common.EngineException;
import io.skep.engine.record.Resources;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Validates sets of CPUs and memory nodes, written as {@code 0-2,7}. */
public final class Cpuset {
    /** No kernel supports a higher number. */
    private static final int NUMBER_MAX = 8191;

    private static final Pattern RANGE = Pattern.compile("(\\d{1,4})(?:-(\\d{1,4}))?");

    private Cpuset() {}

    /** Rejects CPUs and memory nodes that this host lacks. */
    static void check(Resources requested) {
        check("cpuset cpus", "CPUs", requested.getCpusetCpus(), available("cpuset.cpus"));
        check("cpuset mems", "memory nodes", requested.getCpusetMems(), available("cpuset.mems"));
    }

    /**
     * Rejects a set with unavailable members.
     *
     * @param there the available set, or empty if unknown
     */
    public static void check(String what, String members, String requested, String there) {
        if (requested.isEmpty()) {
            return;
        }
        BitSet missing = parse(what, requested);
        if (there.isEmpty()) {
            return;
        }
        missing.andNot(parse(what, there));
        if (!missing.isEmpty()) {
            throw EngineException.invalid(
                    "Requested " + members + " are not available - requested " + requested + ", available: " + there);
        }
    }

    /** Reads the available set from cgroup v2 or v1. */
    private static String available(String file) {
        for (String path : List.of("/sys/fs/cgroup/" + file + ".effective", "/sys/fs/cgroup/cpuset/" + file)) {
            try {
                return Files.readString(Path.of(path)).strip();
            } catch (IOException e) {
                // The host uses the other cgroup version, or neither.
            }
        }
        return "";
    }

    private static BitSet parse(String what, String text) {
        BitSet all = new BitSet();
        for (String range : text.split(",", -1)) {
            Matcher matcher = RANGE.matcher(range);
            int first = matcher.matches() ? Integer.parseInt(matcher.group(1)) : NUMBER_MAX + 1;
            int last = matcher.matches() && matcher.group(2) != null ? Integer.parseInt(matcher.group(2)) : first;
            if (last > NUMBER_MAX || last < first) {
                throw EngineException.invalid("Invalid value " + text + " for " + what + ": invalid format: " + text);
            }
            all.set(first, last + 1);
        }
        return all;
    }
}
