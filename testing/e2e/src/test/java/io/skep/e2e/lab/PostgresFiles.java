package io.skep.e2e.lab;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/** The parts of this machine's PostgreSQL that an image needs. */
public final class PostgresFiles {
    private PostgresFiles() {}

    public static List<String> list() throws IOException {
        try (Stream<Path> versions = Files.list(Path.of("/usr/lib/postgresql"))) {
            Path home = versions.filter(each -> Files.exists(each.resolve("bin/postgres")))
                    .max(Comparator.naturalOrder())
                    .orElseThrow();
            return Stream.concat(
                            Stream.of(
                                            "bin/postgres",
                                            "bin/initdb",
                                            "bin/psql",
                                            "lib/plpgsql.so",
                                            "lib/dict_snowball.so")
                                    .map(file -> home + "/" + file),
                            Stream.of("/usr/share/postgresql/" + home.getFileName()))
                    .toList();
        }
    }
}
