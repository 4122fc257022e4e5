package io.skep.provision.apply;

import io.skep.common.Digests;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.JsonText;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * The image of the Linux test tasks. It has no programs, so it needs no registry. Its ID is the same on all Skep nodes,
 * so that a task can move between them.
 */
final class ProbeImage {
    private static final String REPOSITORY = "skep-cluster-probe";

    private ProbeImage() {}

    static String architecture(ApiClient api) throws IOException {
        return api.get("/version").text("Arch");
    }

    /** Gives a node the image, and returns its ID. Referencing it by ID avoids a registry request. */
    static String load(ApiClient api, String architecture) throws IOException {
        String path = path(architecture) + "/json";
        String known = api.find(path).text("Id");
        if (!known.isEmpty()) {
            return known;
        }
        byte[] output = api.download(ApiRequest.of("POST", "/images/load?quiet=1")
                .withBody("application/x-tar", ByteBuffer.wrap(archive(architecture)))
                .withTimeout(Duration.ofMinutes(1)));
        for (String line : new String(output, StandardCharsets.UTF_8).lines().toList()) {
            if (line.contains("\"errorDetail\"")) {
                throw new IOException("failed to create the test image: "
                        + JsonView.read(line.getBytes(StandardCharsets.UTF_8)).text("errorDetail", "message"));
            }
        }
        return api.get(path).text("Id");
    }

    /** Removes all tags, including those of other architectures and versions. */
    static void remove(ApiClient api) throws IOException {
        for (JsonView image : api.list("/images/json")) {
            for (String name : image.strings("RepoTags")) {
                if (name.startsWith(REPOSITORY + ":")) {
                    api.deleteIfExists(path(name.substring(REPOSITORY.length() + 1)) + "?force=true");
                }
            }
        }
    }

    private static String path(String tag) {
        return "/images/" + REPOSITORY + ":" + ApiRequest.encode(tag);
    }

    private static byte[] archive(String architecture) throws IOException {
        byte[] layer = layer();
        String config = """
                {"architecture":%s,"os":"linux","created":"2000-01-01T00:00:00Z","config":{},\
                "rootfs":{"type":"layers","diff_ids":["%s"]}}""".formatted(JsonText.compact(architecture), Digests.of(layer));
        String manifest = JsonText.compact(List.of(Map.of(
                "Config", "config.json",
                "RepoTags", List.of(REPOSITORY + ":" + architecture),
                "Layers", List.of("layer.tar"))));
        ByteArrayOutputStream archive = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(archive)) {
            add(tar, new TarArchiveEntry("layer.tar"), layer);
            add(tar, new TarArchiveEntry("config.json"), config.getBytes(StandardCharsets.UTF_8));
            add(tar, new TarArchiveEntry("manifest.json"), manifest.getBytes(StandardCharsets.UTF_8));
        }
        return archive.toByteArray();
    }

    private static byte[] layer() throws IOException {
        // The x64 dynamic linker is in /lib64. Use a symlink, because an ARM64 host may have no /lib64 to mount.
        TarArchiveEntry link = new TarArchiveEntry("lib64", TarConstants.LF_SYMLINK);
        link.setLinkName("usr/lib64");
        // A new volume gets the owner of this directory.
        TarArchiveEntry data = new TarArchiveEntry("data/");
        data.setIds(ProbeSpec.USER, ProbeSpec.USER);
        ByteArrayOutputStream layer = new ByteArrayOutputStream();
        try (TarArchiveOutputStream tar = new TarArchiveOutputStream(layer)) {
            add(tar, data, new byte[0]);
            add(tar, link, new byte[0]);
        }
        return layer.toByteArray();
    }

    private static void add(TarArchiveOutputStream tar, TarArchiveEntry entry, byte[] content) throws IOException {
        entry.setModTime(0);
        entry.setSize(content.length);
        tar.putArchiveEntry(entry);
        tar.write(content);
        tar.closeArchiveEntry();
    }
}
