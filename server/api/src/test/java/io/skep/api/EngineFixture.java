package io.skep.api;

import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslProvider;
import io.skep.certs.tls.TlsMaterial;
import io.skep.common.NodeConditions;
import io.skep.common.image.RegistrySettings;
import io.skep.common.network.NetworkSettings;
import io.skep.engine.Engine;
import io.skep.engine.EngineSettings;
import io.skep.engine.record.HostConfig;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** A real engine in its own directory, with the API on a unix socket there. */
public final class EngineFixture implements AutoCloseable {
    public final Path directory;
    public final Engine engine;
    /** The API's TCP address, in addition to the unix socket. */
    public final InetSocketAddress address;

    private final ApiServer server;

    /** @param cgroupParent empty for the default */
    public EngineFixture(String cgroupParent) throws IOException {
        this(cgroupParent, new FakeNode());
    }

    public EngineFixture(String cgroupParent, FakeNode node) throws IOException {
        // Not JUnit's temporary directory: /tmp may be on overlayfs, which cannot back another overlay mount.
        this(cgroupParent, node, Path.of("/var/tmp"));
    }

    public EngineFixture(String cgroupParent, FakeNode node, Path parent) throws IOException {
        directory = Files.createTempDirectory(parent, "skep-api");
        engine = new Engine(settings(directory, cgroupParent), new NodeConditions(InstantSource.system()));
        server = new ApiServer(ApiServerTest.engine(directory), node, engine);
        server.listen(new ListenAddress.Unix(socket(), ""));
        address = (InetSocketAddress)
                server.listen(new ListenAddress.Tcp(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), null));
    }

    public static EngineSettings settings(Path directory, String cgroupParent) {
        return new EngineSettings(
                directory.resolve("data"),
                directory.resolve("run"),
                "",
                Map.of("runc", "runc"),
                "crun",
                cgroupParent,
                RegistrySettings.DEFAULT,
                NetworkSettings.DEFAULT,
                HostConfig.getDefaultInstance(),
                EngineSettings.BUILD_CACHE_BYTES,
                Optional.empty(),
                List.of(directory.resolve("cdi")));
    }

    /** Also serves the API over TLS, without client certificates. */
    public InetSocketAddress listen(TestCertificate certificate) throws Exception {
        return listen(certificate, SslProvider.OPENSSL);
    }

    InetSocketAddress listen(TestCertificate certificate, SslProvider provider) throws Exception {
        SslContext tls = TlsContexts.server(
                TlsMaterial.load(null, certificate.certificateFile(), certificate.keyFile()),
                false,
                provider,
                InstantSource.system());
        return (InetSocketAddress) server.listen(
                new ListenAddress.Tcp(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), () -> tls));
    }

    public Path socket() {
        return directory.resolve("docker.sock");
    }

    /** Imports an image named bb that contains only busybox. */
    public void importImage() throws Exception {
        Path root = Files.createDirectories(directory.resolve("root/bin"));
        Files.copy(Path.of("/bin/busybox"), root.resolve("busybox"));
        for (String name : List.of("sh", "cat", "sleep", "echo", "true", "stty", "wc", "head")) {
            Files.createSymbolicLink(root.resolve(name), Path.of("busybox"));
        }
        Path archive = directory.resolve("root.tar");
        Process tar = new ProcessBuilder(
                        "tar", "-C", directory.resolve("root").toString(), "-cf", archive.toString(), ".")
                .inheritIO()
                .start();
        if (tar.waitFor() != 0) {
            throw new IOException("tar made no archive");
        }
        try (InputStream files = Files.newInputStream(archive)) {
            engine.images().importFiles(files, "bb", "latest", "", List.of("CMD sh"), "");
        }
    }

    @Override
    public void close() throws IOException {
        server.close();
        engine.close();
        AtomicFiles.deleteTree(directory);
    }
}
