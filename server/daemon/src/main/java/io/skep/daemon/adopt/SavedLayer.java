package io.skep.daemon.adopt;

import io.skep.apitypes.ErrorResponse;
import io.skep.certs.PrivateFiles;
import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.DockerSnapshot;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import io.skep.linux.AtomicFiles;
import io.skep.linux.FileNames;
import io.skep.linux.LinuxFiles;
import java.io.EOFException;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The files that a container has written outside its mounts, as archives in a directory. They pass through the API,
 * which works with every storage driver.
 */
final class SavedLayer {
    private static final List<String> ENGINE_MOUNTS = List.of(
            "/dev",
            "/proc",
            "/sys",
            "/.dockerenv",
            "/etc/hosts",
            "/etc/hostname",
            "/etc/resolv.conf",
            "/etc/mtab",
            "/sbin/docker-init",
            "/usr/sbin/docker-init");
    private static final int BLOCK_BYTES = 512;
    private static final int SIZE_OFFSET = 124;
    private static final int SIZE_DIGITS = 11;
    private static final int TYPE_OFFSET = 156;
    private static final int CHARACTER_DEVICE = 0020000;
    private static final int ERROR_BYTES_MAX = 1 << 16;
    private static final String INCOMPLETE = "the engine sent an incomplete archive";

    private final ApiClient engine;
    private final Path directory;

    /** Written last, so that its presence means that the archives are complete. */
    private final Path index;

    SavedLayer(ApiClient engine, Path directory) {
        this.engine = engine;
        this.directory = directory;
        this.index = directory.resolve("index.json");
    }

    boolean exists() {
        return Files.exists(index);
    }

    /** Saves the files of a stopped container, unless it has not run since they were saved. */
    void save(JsonView container) throws IOException {
        String run = container.text("State", "StartedAt");
        if (exists()
                && JsonView.read(Files.readAllBytes(index)).text("StartedAt").equals(run)) {
            return;
        }
        PrivateFiles.createDirectory(directory);
        AtomicFiles.delete(index);
        String id = container.text("Id");
        List<JsonView> changed = container.flag("HostConfig", "ReadonlyRootfs")
                ? List.of()
                : engine.list("/containers/" + id + "/changes");
        LayerChanges changes = new LayerChanges(changed, changed.isEmpty() ? Set.of() : mounts(container));
        List<String> paths = new ArrayList<>();
        for (LayerChanges.Part part : changes.parts()) {
            try (EngineConnection connection = engine.connect();
                    FileOutputStream file =
                            new FileOutputStream(archive(paths.size()).toFile())) {
                InputStream tar = engine.stream(connection, ApiRequest.get(url(id, part.path())))
                        .bodyStream();
                if (copy(tar, file, part.whole())) {
                    file.getFD().sync();
                    paths.add(part.path());
                }
            } catch (EOFException e) {
                throw new IOException(
                        "failed to save " + part.path() + " of container " + DockerSnapshot.name(container) + ": "
                                + e.getMessage() + "; see the engine's log for a read error",
                        e);
            }
        }
        AtomicFiles.write(
                index,
                JsonText.compact(Map.of("StartedAt", run, "Paths", paths, "Deleted", changes.deleted()))
                        .getBytes(StandardCharsets.UTF_8));
    }

    private Set<String> mounts(JsonView container) throws IOException {
        Set<String> targets =
                new HashSet<>(container.fields("HostConfig", "Tmpfs").keySet());
        container.list("Mounts").forEach(mount -> targets.add(mount.text("Destination")));
        Set<String> mounts = new HashSet<>(ENGINE_MOUNTS);
        for (String target : targets) {
            String real = "";
            for (String name : MountLabels.normalized(target).substring(1).split("/", -1)) {
                real = followLink(container.text("Id"), MountLabels.normalized(real + "/" + name));
            }
            mounts.add(real);
        }
        return mounts;
    }

    private String followLink(String id, String path) throws IOException {
        try (EngineConnection connection = engine.connect()) {
            String stat = engine.stream(connection, ApiRequest.of("HEAD", url(id, path)))
                    .head()
                    .headers()
                    .get("X-Docker-Container-Path-Stat", "");
            String target = JsonView.read(Base64.getDecoder().decode(stat)).text("linkTarget");
            return target.isEmpty()
                    ? path
                    : MountLabels.normalized(target.startsWith("/") ? target : path + "/../" + target);
        } catch (ApiStatusException e) {
            if (e.status() != 404) {
                throw e;
            }
            return path;
        }
    }

    /**
     * Copies an archive, and returns false if it is empty, as that of a socket is.
     *
     * @param whole false to omit the content of a directory
     * @throws EOFException if it lacks its end: dockerd only logs a read error, and ends its response in order
     */
    static boolean copy(InputStream tar, OutputStream out, boolean whole) throws IOException {
        byte[] header = tar.readNBytes(BLOCK_BYTES);
        // PAX and GNU headers describe the entry that follows them.
        while (header.length == BLOCK_BYTES && "xLK".indexOf(header[TYPE_OFFSET]) >= 0) {
            int size =
                    Integer.parseInt(new String(header, SIZE_OFFSET, SIZE_DIGITS, StandardCharsets.US_ASCII).trim(), 8);
            out.write(header);
            out.write(tar.readNBytes(Math.ceilDiv(size, BLOCK_BYTES) * BLOCK_BYTES));
            header = tar.readNBytes(BLOCK_BYTES);
        }
        if (header.length < BLOCK_BYTES) {
            throw new EOFException(INCOMPLETE);
        } else if (header[SIZE_OFFSET] == 0) {
            return false;
        }
        out.write(header);
        if (whole || header[TYPE_OFFSET] != '5') {
            copyToEnd(tar, out);
        } else {
            out.write(new byte[2 * BLOCK_BYTES]);
        }
        return true;
    }

    private static void copyToEnd(InputStream tar, OutputStream out) throws IOException {
        byte[] chunk = new byte[64 << 10];
        long total = 0;
        long zeros = 0;
        for (int length = tar.read(chunk); length >= 0; length = tar.read(chunk)) {
            out.write(chunk, 0, length);
            total += length;
            int end = length;
            while (end > 0 && chunk[end - 1] == 0) {
                end--;
            }
            zeros = end == 0 ? zeros + length : length - end;
        }
        if (total % BLOCK_BYTES != 0 || zeros < 2 * BLOCK_BYTES) {
            throw new EOFException(INCOMPLETE);
        }
    }

    /** Writes the files into a stopped container, and returns the deleted ones that its image brings back. */
    List<String> restore(String id) throws IOException {
        JsonView saved = JsonView.read(Files.readAllBytes(index));
        List<String> paths = saved.strings("Paths");
        for (int i = 0; i < paths.size(); i++) {
            Path archive = archive(i);
            try (EngineConnection connection = engine.connect()) {
                ApiExchange response = ApiExchange.upload(
                        connection,
                        url(id, LayerChanges.parent(paths.get(i))),
                        "application/x-tar",
                        out -> Files.copy(archive, out));
                if (response.status() >= 300) {
                    throw new IOException("failed to write " + paths.get(i) + ": "
                            + ErrorResponse.parse(response.readBody(ERROR_BYTES_MAX))
                                    .message());
                }
            }
        }
        String upper = engine.get("/containers/" + id + "/json").text("GraphDriver", "Data", "UpperDir");
        if (upper.isEmpty()) {
            return saved.strings("Deleted");
        }
        for (String path : saved.strings("Deleted")) {
            whiteOut(Path.of(upper).toRealPath(), path);
        }
        return List.of();
    }

    /** The API cannot delete a file. Its directory is in the layer by now, unless that was deleted or replaced too. */
    private static void whiteOut(Path upper, String path) throws IOException {
        Path parent = upper.resolve(FileNames.path(LayerChanges.parent(path).substring(1)));
        Path file = upper.resolve(FileNames.path(path.substring(1)));
        if (Files.isDirectory(parent)
                && parent.toRealPath().equals(parent)
                && Files.notExists(file, LinkOption.NOFOLLOW_LINKS)) {
            LinuxFiles.makeNode(file, CHARACTER_DEVICE, 0, 0);
        }
    }

    private Path archive(int number) {
        return directory.resolve(number + ".tar");
    }

    private static String url(String id, String path) {
        return "/containers/" + id + "/archive?path=" + ApiRequest.encode(path);
    }
}
