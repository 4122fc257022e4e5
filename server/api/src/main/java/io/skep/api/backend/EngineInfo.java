package io.skep.api.backend;

import io.skep.common.ApiVersion;
import java.nio.file.Path;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * The daemon's identity and settings, as shown by {@code docker version} and {@code docker info}.
 *
 * @param id the stable ID of this engine
 * @param hostname the host name
 * @param version the Skep version
 * @param commit the commit it was built from, or empty
 * @param buildTime RFC 3339, or empty
 * @param dataRoot the daemon's data directory
 * @param execRoot the daemon's runtime directory
 * @param labels {@code name=value} pairs; read on each request, because the configuration can be reloaded
 * @param debug whether debug logging is enabled; read on each request
 * @param warnings such as certificates about to expire; read on each {@code docker info}
 * @param minApiVersion the oldest API version that is served, such as 1.44
 */
public record EngineInfo(
        String id,
        String hostname,
        String version,
        String commit,
        String buildTime,
        Path dataRoot,
        Path execRoot,
        Supplier<List<String>> labels,
        BooleanSupplier debug,
        Supplier<List<String>> warnings,
        String minApiVersion) {
    /** Describes a daemon that serves all API versions, and has its runtime directory in its data directory. */
    public EngineInfo(
            String id,
            String hostname,
            String version,
            String commit,
            String buildTime,
            Path dataRoot,
            Supplier<List<String>> labels,
            BooleanSupplier debug,
            Supplier<List<String>> warnings) {
        this(
                id,
                hostname,
                version,
                commit,
                buildTime,
                dataRoot,
                dataRoot.resolve("run"),
                labels,
                debug,
                warnings,
                ApiVersion.OLDEST.toString());
    }

    /** Returns the path of the audit log. */
    public Path auditFile() {
        return dataRoot.resolve("audit.log");
    }
}
