package io.skep.e2e.lab;

import java.nio.file.Path;
import java.util.Map;

/** The reports of Netty's leak detector in the logs of the lab's daemons. */
final class LeakReports {
    /** Makes {@code bin/skepd} track every buffer. */
    static final Map.Entry<String, String> DETECTION = Map.entry("SKEP_LEAK_DETECTION", "paranoid");

    private LeakReports() {}

    /** Returns the reports in a log, with the places that allocated the buffers; empty if there are none. */
    static String in(Path log) {
        return Shell.run("grep", "-sHaF", "-m3", "-A40", "LEAK: ", log.toString())
                .out();
    }

    static void requireNone(String reports) {
        if (!reports.isEmpty()) {
            throw new AssertionError("a daemon did not release a Netty buffer:\n" + reports);
        }
    }
}
