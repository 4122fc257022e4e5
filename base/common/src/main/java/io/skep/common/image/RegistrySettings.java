package io.skep.common.image;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * The settings of the registry client.
 *
 * @param mirrors URLs of Docker Hub mirrors, which are tried first
 * @param insecure registries that may use an untrusted certificate or plain HTTP, as {@code host:port} or subnets such
 *     as {@code 10.0.0.0/8}; loopback registries always may
 * @param certificates a directory with one subdirectory per {@code host:port}, whose {@code *.crt} files are CA
 *     certificates
 * @param proxies {@code HTTP_PROXY}, {@code HTTPS_PROXY} and {@code NO_PROXY}, overriding the environment
 * @param downloadsMax the maximum concurrent layer downloads per image
 * @param uploadsMax the maximum concurrent layer uploads per image
 * @param attemptsMax the maximum attempts per transfer
 * @param retryDelay the delay before the second attempt, which doubles for each further one
 * @param readTimeout the read timeout
 */
public record RegistrySettings(
        List<String> mirrors,
        List<String> insecure,
        Path certificates,
        Map<String, String> proxies,
        int downloadsMax,
        int uploadsMax,
        int attemptsMax,
        Duration retryDelay,
        Duration readTimeout) {
    public static final RegistrySettings DEFAULT = new RegistrySettings(
            List.of(),
            List.of(),
            Path.of("/etc/docker/certs.d"),
            Map.of(),
            3,
            5,
            5,
            Duration.ofSeconds(1),
            Duration.ofSeconds(60));

    public RegistrySettings {
        mirrors = List.copyOf(mirrors);
        insecure = List.copyOf(insecure);
        proxies = Map.copyOf(proxies);
    }
}
