package io.skep.engine.container;

import com.google.protobuf.Any;
import io.skep.common.EngineException;
import io.skep.containerd.runc.Options;
import io.skep.engine.record.Config;
import io.skep.engine.record.HostConfig;
import io.skep.engine.runtime.OciSpecification;
import io.skep.engine.runtime.OciSpecification.RuntimeEnvironment;
import io.skep.engine.runtime.Runtimes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * Environment variables of a container process that are never written to disk.
 *
 * <p>containerd stores each OCI spec in its database, so it receives a spec without them. The full spec is kept on a
 * tmpfs, next to a wrapper script that links the bundle's config to it and then executes the runtime.
 */
public final class SecretVariables {
    private static final String SCRIPT = """
            #!/bin/sh
            here=${0%/*} previous=
            for word; do
              [ "$previous" != --bundle ] || ln -sf "$here/config.json" "$word/config.json" || exit
              previous=$word
            done
            IFS= read -r runtime <"$here/program"
            exec "$runtime" "$@"
            """;

    private final List<String> variables;
    private final Path memory;

    /** @param memory a tmpfs directory that must exist until the container is removed */
    public SecretVariables(List<String> variables, Path memory) {
        for (String each : variables) {
            if (each.indexOf('\0') >= 0) {
                // The runtime would reject it too, but with the secret in its error.
                throw EngineException.invalid("secret for environment variable " + each.substring(0, each.indexOf('='))
                        + " contains a NUL byte: mount it as a file");
            }
        }
        this.variables = List.copyOf(variables);
        this.memory = memory;
    }

    /** Writes the full OCI spec, and returns the shim options that make a task use it. */
    Any prepare(Config config, HostConfig host, RuntimeEnvironment around, Runtimes runtimes) throws IOException {
        Any whole = OciSpecification.of(config.toBuilder().addAllEnv(variables).build(), host, around);
        Files.write(memory.resolve("config.json"), whole.getValue().toByteArray());
        Any usual = runtimes.of(host.getRuntime()).getOptions();
        Options options = Options.parseFrom(usual.getValue());
        Files.writeString(
                memory.resolve("program"),
                (options.getBinaryName().isEmpty() ? "runc" : options.getBinaryName()) + "\n");
        Path script = Files.writeString(memory.resolve("runtime"), SCRIPT);
        Files.setAttribute(script, "unix:mode", 0700);
        Options own = options.toBuilder()
                .setBinaryName(script.toString())
                // crun keeps a copy of the specification with its state.
                .setRoot(memory.resolve("state").toString())
                .build();
        return usual.toBuilder().setValue(own.toByteString()).build();
    }
}
