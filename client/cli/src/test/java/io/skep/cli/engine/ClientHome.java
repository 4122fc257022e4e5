package io.skep.cli.engine;

import io.skep.common.Digests;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HexFormat;

/** A user's home directory, with docker contexts. */
record ClientHome(Path path) {
    /** Adds a context for the socket NAME.sock in this directory. */
    void addContext(String name, String description) throws IOException {
        String id = HexFormat.of().formatHex(Digests.sha256().digest(name.getBytes(StandardCharsets.UTF_8)));
        write(".docker/contexts/meta/" + id + "/meta.json", """
            {"Name": "%s", "Metadata": {"Description": "%s"}, "Endpoints": {"docker": {"Host": "unix://%s"}}}
            """.formatted(name, description, socket(name)));
    }

    void useContext(String name) throws IOException {
        write(".docker/config.json", "{\"currentContext\": \"" + name + "\"}");
    }

    Path socket(String context) {
        return path.resolve(context + ".sock");
    }

    void write(String name, String text) throws IOException {
        Files.createDirectories(path.resolve(name).resolveSibling(""));
        Files.writeString(path.resolve(name), text);
    }
}
