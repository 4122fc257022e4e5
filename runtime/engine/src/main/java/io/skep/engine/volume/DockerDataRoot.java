package io.skep.engine.volume;

import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Mount;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Redirects bind mounts of Docker's {@code volumes} and {@code containers} directories to this engine's, which have the
 * same layout. Stacks such as Portainer's agent and log collectors name Docker's paths, and the same service may also
 * run on Docker Engines. A source that exists on the host is redirected only if it is in one of the
 * {@link ReadOnlyViews}.
 *
 * @param docker Docker's data root
 * @param own the directory with this engine's {@code volumes} and {@code containers}
 */
public record DockerDataRoot(Path docker, Path own) {
    public static final Path DEFAULT = Path.of("/var/lib/docker");

    /** Returns the configuration with the bind sources to use on this host. */
    public HostConfig redirect(HostConfig host) {
        HostConfig.Builder redirected = host.toBuilder().clearBinds();
        for (String bind : host.getBindsList()) {
            int colon = bind.indexOf(':');
            redirected.addBinds(colon < 0 ? bind : redirect(bind.substring(0, colon)) + bind.substring(colon));
        }
        for (Mount.Builder mount : redirected.getMountsBuilderList()) {
            if (mount.getType().equals("bind")) {
                mount.setSource(redirect(mount.getSource()));
            }
        }
        return redirected.build();
    }

    private String redirect(String source) {
        if (source.indexOf('\0') >= 0) {
            return source;
        }
        Path path = Path.of(source).normalize();
        if (ReadOnlyViews.DIRECTORIES.stream().map(docker::resolve).anyMatch(path::startsWith)
                && Files.notExists(path)
                && Files.exists(own.resolve(docker.relativize(path)))) {
            return own.resolve(docker.relativize(path)).toString();
        }
        return new ReadOnlyViews(own).behind(source);
    }
}
