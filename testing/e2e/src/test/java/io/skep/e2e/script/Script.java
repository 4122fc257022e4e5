package io.skep.e2e.script;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A shell script of {@code src/test/data/scripts}. The file {@code helpers} there describes their form.
 *
 * @param expected the results that it must state, in their order
 */
record Script(String name, String text, List<String> expected) {
    static final Path DIRECTORY = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/scripts");

    private static final Pattern RESTART = Pattern.compile("(?m)^# restart skepd$");
    private static final Pattern OWN_CLUSTER = Pattern.compile("(?m)^# own cluster: ");

    static List<Script> all() throws IOException {
        List<Script> scripts = new ArrayList<>();
        try (Stream<Path> files = Files.list(DIRECTORY)) {
            for (Path file : files.sorted().toList()) {
                String fileName = file.getFileName().toString();
                if (fileName.endsWith(".sh")) {
                    String name = fileName.substring(0, fileName.length() - ".sh".length());
                    scripts.add(new Script(
                            name, Files.readString(file), Files.readAllLines(DIRECTORY.resolve(name + ".expected"))));
                }
            }
        }
        return scripts;
    }

    /** Returns its commands, split where the daemon restarts. */
    List<String> parts() {
        return List.of(RESTART.split(text, -1));
    }

    boolean needsOwnCluster() {
        return OWN_CLUSTER.matcher(text).find() || parts().size() > 1;
    }
}
