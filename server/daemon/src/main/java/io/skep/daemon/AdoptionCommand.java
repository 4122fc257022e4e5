package io.skep.daemon;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.EngineException;
import io.skep.common.NodeConditions;
import io.skep.common.json.JsonView;
import io.skep.config.Configuration;
import io.skep.config.Configuration.LogFormat;
import io.skep.config.Configuration.LogLevel;
import io.skep.config.ConfigurationException;
import io.skep.daemon.adopt.ComposeHostSteps;
import io.skep.daemon.adopt.HostAdoption;
import io.skep.daemon.adopt.OfflineEngine;
import io.skep.engine.Engine;
import io.skep.node.SwarmException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.time.Clock;
import java.util.List;

/**
 * {@code skepd adopt STEP}, which {@code skep cluster adopt} and {@code leave} run on a host. Standard input has a
 * swarm's unlock key, a request in JSON or nothing, and standard output gets the findings.
 */
final class AdoptionCommand {
    static final String NAME = "adopt";

    private static final int KEY_BYTES_MAX = 1024;
    private static final int REQUEST_BYTES_MAX = 32 << 20;

    private AdoptionCommand() {}

    /** Runs one step and returns the exit code. */
    static int run(List<String> arguments) {
        if (arguments.size() != 1) {
            System.err.println("skepd: adopt is internal; use \"skep cluster adopt\"");
            return 2;
        }
        // Standard error becomes the message of a failure.
        StandardErrorLog.configure(new Configuration.Log(LogLevel.WARN, LogFormat.TEXT));
        try {
            if (ComposeHostSteps.includes(arguments.getFirst())) {
                byte[] request = System.in.readNBytes(REQUEST_BYTES_MAX);
                new ComposeHostSteps(AdoptionCommand::withEngine, System.out::println)
                        .run(
                                arguments.getFirst(),
                                new String(request, StandardCharsets.UTF_8).isBlank()
                                        ? JsonView.EMPTY
                                        : JsonView.read(request));
                return 0;
            }
            String key = new String(System.in.readNBytes(KEY_BYTES_MAX), StandardCharsets.UTF_8).strip();
            new HostAdoption(
                            AdoptionCommand::withEngine,
                            key.isEmpty() ? null : UnlockKey.parse(key),
                            finding -> System.out.println(AdoptionFindings.encode(finding)))
                    .run(arguments.getFirst());
            return 0;
        } catch (FileSystemException e) {
            System.err.println("failed to access " + e.getMessage());
        } catch (IOException | CredentialException | ConfigurationException | EngineException | SwarmException e) {
            System.err.println(e.getMessage());
        } catch (InterruptedException _) {
            System.err.println("interrupted");
        }
        return 1;
    }

    private static void withEngine(Configuration configuration, OfflineEngine.Work work)
            throws IOException, InterruptedException {
        try (var _ = DataDirectory.open(configuration.dataRoot())) {
            DataDirectory.create(configuration.execRoot(), "rwx--x--x", "exec-root");
            try (Engine engine =
                    new Engine(EngineConfiguration.settings(configuration), new NodeConditions(Clock.systemUTC()))) {
                work.run(engine);
            }
        } catch (StartException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
