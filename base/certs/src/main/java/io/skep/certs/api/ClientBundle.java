package io.skep.certs.api;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.certs.tls.TlsMaterial;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A client's directory for the docker CLI: certificates under Docker's file names, scripts that point a shell at the
 * first daemon, and one docker context per daemon.
 */
final class ClientBundle {
    static final String CA = "ca.pem";
    static final String CERTIFICATE = "cert.pem";
    static final String KEY = "key.pem";

    private static final String CONTEXT_SUFFIX = ".dockercontext";

    /** A daemon endpoint and the name of its context. */
    record Target(String name, HostAddress address, int port) {
        String host() {
            return "tcp://" + address.inUrl() + ":" + port;
        }
    }

    private ClientBundle() {}

    /**
     * Writes a whole bundle.
     *
     * @param targets at least one; the scripts point at the first
     */
    static void write(Path directory, List<Target> targets, ByteString ca, ByteString cert, ByteString key)
            throws IOException {
        PrivateFiles.createDirectory(directory);
        PrivateFiles.write(directory.resolve(CA), ca.toByteArray(), PrivateFiles.Readers.EVERYONE);
        PrivateFiles.write(directory.resolve(CERTIFICATE), cert.toByteArray(), PrivateFiles.Readers.EVERYONE);
        PrivateFiles.write(directory.resolve(KEY), key.toByteArray(), PrivateFiles.Readers.OWNER);
        Target first = targets.getFirst();
        writeText(directory.resolve("env.sh"), shell(first));
        writeText(directory.resolve("env.ps1"), powershell(first));
        for (Target target : targets) {
            PrivateFiles.write(
                    directory.resolve(target.name + CONTEXT_SUFFIX),
                    DockerContext.encode(target.name, "created by skep certs", target.host(), ca, cert, key),
                    PrivateFiles.Readers.OWNER);
        }
    }

    /** Updates the bundle's docker contexts with its current certificates. */
    static void refreshContexts(Path directory) throws IOException, CredentialException {
        ByteString ca = TlsMaterial.read(directory.resolve(CA));
        ByteString cert = TlsMaterial.read(directory.resolve(CERTIFICATE));
        ByteString key = TlsMaterial.read(directory.resolve(KEY));
        for (Path context : contexts(directory)) {
            byte[] refreshed =
                    DockerContext.withCertificates(TlsMaterial.read(context), context.toString(), ca, cert, key);
            PrivateFiles.write(context, refreshed, PrivateFiles.Readers.OWNER);
        }
    }

    static List<Path> contexts(Path directory) throws IOException {
        List<Path> contexts = new ArrayList<>();
        try (DirectoryStream<Path> files = Files.newDirectoryStream(directory, "*" + CONTEXT_SUFFIX)) {
            files.forEach(contexts::add);
        }
        contexts.sort(null);
        return contexts;
    }

    private static String shell(Target target) {
        return """
                # Points the docker CLI in this shell at %1$s.
                # bash, zsh: source env.sh
                # other shells: change to this directory first, then: . ./env.sh
                DOCKER_CERT_PATH=$(CDPATH= cd -- "$(dirname -- "${BASH_SOURCE:-$0}")" && pwd)
                [ -f "$DOCKER_CERT_PATH/cert.pem" ] || DOCKER_CERT_PATH=$(pwd)
                DOCKER_HOST=%2$s
                DOCKER_TLS_VERIFY=1
                export DOCKER_CERT_PATH DOCKER_HOST DOCKER_TLS_VERIFY
                """.formatted(target.name, target.host());
    }

    private static String powershell(Target target) {
        return """
                # Points the docker CLI in this PowerShell session at %1$s.
                # Run it with: . .\\env.ps1
                $Env:DOCKER_CERT_PATH = $PSScriptRoot
                $Env:DOCKER_HOST = "%2$s"
                $Env:DOCKER_TLS_VERIFY = "1"
                """.formatted(target.name, target.host());
    }

    private static void writeText(Path file, String text) throws IOException {
        PrivateFiles.write(file, text.getBytes(StandardCharsets.UTF_8), PrivateFiles.Readers.EVERYONE);
    }
}
