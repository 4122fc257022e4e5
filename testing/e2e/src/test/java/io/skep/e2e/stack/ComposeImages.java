package io.skep.e2e.stack;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;

/** Publishes images straight to a lab's registry, so that no engine has them before it pulls. */
final class ComposeImages {
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";

    private final Lab lab;
    private final LabRegistry registry;
    private final String architecture =
            Shell.run("dpkg", "--print-architecture").expect();
    private final Map<Path, String> contentDigests = new HashMap<>();
    private final Set<String> uploaded = new HashSet<>();
    private final List<Path> appLayers;

    ComposeImages(Lab lab, LabRegistry registry) {
        this.lab = lab;
        this.registry = registry;
        Path busybox = lab.state().resolve("busybox.tar.gz");
        Shell.run(
                        "sh",
                        "-c",
                        "tar -xOf \"$0\" ./layer/layer.tar | gzip -1 >\"$1\"",
                        lab.image().toString(),
                        busybox.toString())
                .expect();
        appLayers = List.of(busybox, layer(ComposeLab.DATA.resolve("image")));
    }

    /** Packs a directory as a layer. */
    Path layer(Path directory) {
        Path file = lab.state().resolve(directory.getFileName() + ".tar.gz");
        Shell.run(
                        "tar",
                        "-C",
                        directory.toString(),
                        "--owner=0",
                        "--group=0",
                        "--mode=u=rwX,go=rX",
                        "-czf",
                        file.toString(),
                        ".")
                .expect();
        return file;
    }

    /** Publishes a version of the script {@code app}. */
    void publishApp(String repository, String tag, String version) throws IOException {
        String config = """
                {"Env": ["PATH=/bin", "VERSION=%s"], "Labels": {"repository": "%s"}}""".formatted(version, repository);
        publish(repository, tag, config, appLayers);
    }

    void publish(String repository, String tag, String config, List<Path> layers) throws IOException {
        String url = "http://" + registry.address() + "/v2/" + repository;
        List<String> contents = new ArrayList<>();
        List<String> descriptors = new ArrayList<>();
        for (Path layer : layers) {
            if (!contentDigests.containsKey(layer)) {
                contentDigests.put(layer, digest(new GZIPInputStream(Files.newInputStream(layer), 1 << 16)));
            }
            contents.add("\"" + contentDigests.get(layer) + "\"");
            descriptors.add(upload(url, layer, "layer.v1.tar+gzip"));
        }
        Path image =
                Files.writeString(lab.state().resolve("image.json"), """
                {"architecture": "%s", "os": "linux", "created": "2020-01-01T00:00:00Z", "config": %s,
                 "rootfs": {"type": "layers", "diff_ids": %s}}""".formatted(architecture, config, contents));
        String manifest = """
                {"schemaVersion": 2, "mediaType": "%s", "config": %s, "layers": %s}""".formatted(MANIFEST, upload(url, image, "config.v1+json"), descriptors);
        curl("-XPUT", "-H", "Content-Type: " + MANIFEST, "-d", manifest, url + "/manifests/" + tag);
    }

    /** Returns the blob's descriptor. */
    private String upload(String url, Path file, String type) throws IOException {
        String digest = digest(Files.newInputStream(file));
        if (uploaded.add(url + digest)) {
            String location = curl("-XPOST", "-w", "%header{location}", url + "/blobs/uploads/");
            curl("-T", file.toString(), location + "&digest=" + digest);
        }
        return """
                {"mediaType": "application/vnd.oci.image.%s", "digest": "%s", "size": %d}""".formatted(type, digest, Files.size(file));
    }

    private static String curl(String... arguments) {
        return Shell.run(Stream.concat(
                                Stream.of("curl", "-sS", "--fail-with-body", "--noproxy", "*"), Stream.of(arguments))
                        .toArray(String[]::new))
                .expect();
    }

    private static String digest(InputStream content) throws IOException {
        try (content) {
            MessageDigest digest = MessageDigest.getInstance("SHA-256");
            content.transferTo(new DigestOutputStream(OutputStream.nullOutputStream(), digest));
            return "sha256:" + HexFormat.of().formatHex(digest.digest());
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
