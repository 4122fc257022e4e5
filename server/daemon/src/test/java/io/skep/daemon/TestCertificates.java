package io.skep.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/** Creates certificates with openssl as Docker's documentation describes, one directory per owner. */
final class TestCertificates {
    private final Path directory;

    /** Creates a CA. */
    TestCertificates(Path directory) throws IOException, InterruptedException {
        this.directory = Files.createDirectories(directory);
        openssl(
                "req",
                "-x509",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-days",
                "3",
                "-subj",
                "/CN=ca of " + directory.getFileName(),
                "-keyout",
                "ca-key.pem",
                "-out",
                "ca.pem");
    }

    /** Issues a server certificate for localhost and returns its directory. */
    Path server(String name, int days) throws IOException, InterruptedException {
        return issue(name, days, "subjectAltName=DNS:localhost,IP:127.0.0.1\nextendedKeyUsage=serverAuth\n");
    }

    /** Issues a client certificate, expired if {@code days} is negative, and returns its directory. */
    Path client(String name, int days) throws IOException, InterruptedException {
        return issue(name, days, "extendedKeyUsage=clientAuth\n");
    }

    /** Returns a directory with only the CA certificate, for a client without a certificate. */
    Path stranger() throws IOException {
        Path owner = Files.createDirectories(directory.resolve("stranger"));
        Files.copy(directory.resolve("ca.pem"), owner.resolve("ca.pem"), StandardCopyOption.REPLACE_EXISTING);
        return owner;
    }

    Path ca() {
        return directory.resolve("ca.pem");
    }

    private Path issue(String name, int days, String extensions) throws IOException, InterruptedException {
        Path owner = Files.createDirectories(directory.resolve(name));
        Files.writeString(directory.resolve("extensions"), extensions);
        openssl(
                "req",
                "-new",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-subj",
                "/CN=" + name,
                "-keyout",
                name + "/key.pem",
                "-out",
                name + "/request.pem");
        openssl(
                "x509",
                "-req",
                "-in",
                name + "/request.pem",
                "-CA",
                "ca.pem",
                "-CAkey",
                "ca-key.pem",
                "-CAcreateserial",
                "-days",
                Integer.toString(days),
                "-extfile",
                "extensions",
                "-out",
                name + "/cert.pem");
        Files.copy(directory.resolve("ca.pem"), owner.resolve("ca.pem"), StandardCopyOption.REPLACE_EXISTING);
        return owner;
    }

    private void openssl(String... arguments) throws IOException, InterruptedException {
        String[] command = new String[arguments.length + 1];
        command[0] = "openssl";
        System.arraycopy(arguments, 0, command, 1, arguments.length);
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        process.getOutputStream().close();
        String output = new String(process.getInputStream().readAllBytes(), java.nio.charset.StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
    }
}
