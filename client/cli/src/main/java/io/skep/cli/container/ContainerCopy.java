package io.skep.cli.container;

import io.skep.cli.engine.DaemonResponses;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.EngineConnection;
import java.io.File;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Objects;

/** Copies to and from one container, with the rules of {@code docker cp} for the paths. */
final class ContainerCopy {
    static final String STREAM = "-";

    private static final long MODE_DIRECTORY = 1L << 31;
    private static final int ERROR_BYTES_MAX = 64 << 10;

    private final ApiClient api;
    private final ReplicaOption.Replica replica;
    private final LocalArchive archive;
    private final boolean followsLink;

    ContainerCopy(ApiClient api, ReplicaOption.Replica replica, LocalArchive archive, boolean followsLink) {
        this.api = api;
        this.replica = replica;
        this.archive = archive;
        this.followsLink = followsLink;
    }

    /** @param named the path whose last part names the copy in an existing directory */
    void download(String source, String named, String destination) throws IOException {
        try (EngineConnection connection = api.connect()) {
            ApiExchange response = api.stream(connection, ApiRequest.get(url(followsLink ? followed(source) : source)));
            if (destination.equals(STREAM)) {
                response.bodyStream().transferTo(new FileOutputStream(FileDescriptor.out));
                return;
            }
            Path target = Path.of(destination).toAbsolutePath();
            if (Files.isDirectory(target)) {
                target = target.toRealPath().resolve(baseName(named));
            } else if (destination.endsWith("/") && !isDirectory(stat(response))) {
                throw new IOException("directory " + destination + " does not exist");
            } else {
                target = Files.exists(target)
                        ? target.toRealPath()
                        : Objects.requireNonNull(target.getParent())
                                .toRealPath()
                                .resolve(target.getFileName());
            }
            archive.unpack(response.bodyStream(), target);
        }
    }

    void upload(String source, String destination) throws IOException {
        if (source.equals(STREAM)) {
            put(destination, System.in::transferTo);
            return;
        }
        String name = baseName(source.replace(File.separatorChar, '/'));
        Path local = followsLink || name.isEmpty() || source.endsWith("/")
                ? Path.of(source).toRealPath()
                : Path.of(source).toRealPath(LinkOption.NOFOLLOW_LINKS);
        String target = followed(destination);
        boolean needsDirectory = baseName(target).isEmpty() || (target.endsWith("/") && !Files.isDirectory(local));
        if (needsDirectory || isDirectory(stat(target))) {
            put(target, out -> archive.pack(local, name, out));
        } else {
            put(target.replaceFirst("[^/]+/*$", ""), out -> archive.pack(local, baseName(target), out));
        }
    }

    /** Returns an empty string for a path such as {@code DIR/.}, which stands for a directory's content. */
    private static String baseName(String path) {
        String trimmed = path.replaceFirst("/+$", "");
        String name = trimmed.substring(trimmed.lastIndexOf('/') + 1);
        return name.equals(".") || name.equals("..") ? "" : name;
    }

    private void put(String directory, ApiExchange.BodyWriter tar) throws IOException {
        try (EngineConnection connection = api.connect()) {
            ApiExchange response = ApiExchange.upload(
                    connection, url(directory) + "&noOverwriteDirNonDir=1", "application/x-tar", tar);
            byte[] body = response.readBody(ERROR_BYTES_MAX);
            if (response.status() != 200) {
                throw DaemonResponses.rejection(response.status(), body);
            }
        }
    }

    private String followed(String path) throws IOException {
        String target = stat(path).text("linkTarget");
        return target.isEmpty() ? path : target;
    }

    /** Returns an empty view after a rejection, which the request for the copy then gets with its reason. */
    private JsonView stat(String path) throws IOException {
        try (EngineConnection connection = api.connect()) {
            return stat(api.stream(connection, ApiRequest.of("HEAD", url(path))));
        } catch (ApiStatusException _) {
            return JsonView.EMPTY;
        }
    }

    private static JsonView stat(ApiExchange response) throws IOException {
        return JsonView.read(
                Base64.getDecoder().decode(response.head().headers().get("X-Docker-Container-Path-Stat", "")));
    }

    private static boolean isDirectory(JsonView stat) {
        return (stat.number("mode") & MODE_DIRECTORY) != 0;
    }

    private String url(String path) {
        return replica.path() + "/archive?path=" + ApiRequest.encode(path.startsWith("/") ? path : "/" + path);
    }
}
