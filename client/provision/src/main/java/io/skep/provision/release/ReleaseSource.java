package io.skep.provision.release;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/**
 * The URL or directory of a release. It downloads with curl, as the installers do, so that the same proxies and CAs
 * apply.
 */
final class ReleaseSource {
    private final String location;
    private final Map<String, String> environment;

    ReleaseSource(String location, Map<String, String> environment) {
        this.location = location;
        this.environment = environment;
    }

    /** Copies a file of the release. An exception's message is only the cause. */
    void copy(String name, OutputStream out) throws IOException {
        if (location.matches("(?i)https?://.*")) {
            download(location + "/" + name, out);
        } else if (Files.isReadable(Path.of(location, name))) {
            Files.copy(Path.of(location, name), out);
        } else {
            throw new IOException("the file is missing or unreadable");
        }
    }

    private void download(String url, OutputStream out) throws IOException {
        Process curl = startCurl(url);
        try (InputStream body = curl.getInputStream();
                InputStream errors = curl.getErrorStream()) {
            body.transferTo(out);
            String message = new String(errors.readAllBytes(), StandardCharsets.UTF_8);
            int status = curl.onExit().join().exitValue();
            if (status != 0) {
                throw new IOException(message.lines().findFirst().orElse("curl exited with status " + status));
            }
        } finally {
            curl.destroy();
        }
    }

    private Process startCurl(String url) throws IOException {
        String protocols = "=https," + url.substring(0, url.indexOf(':'));
        ProcessBuilder builder = new ProcessBuilder(
                "curl",
                "--fail",
                "--silent",
                "--show-error",
                "--globoff",
                "--location",
                "--proto-redir",
                protocols,
                "--connect-timeout",
                "30",
                "--speed-time",
                "60",
                url);
        builder.environment().clear();
        builder.environment().putAll(environment);
        try {
            return builder.start();
        } catch (IOException e) {
            throw new IOException("curl is not installed, or is not on the PATH", e);
        }
    }

    /** Returns the location without a URL's credentials. */
    @Override
    public String toString() {
        return location.replaceFirst("://[^/]*@", "://");
    }
}
