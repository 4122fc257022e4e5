package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.apitypes.stack.DirectoryBuildRequest;
import io.skep.common.Digests;
import io.skep.common.text.ByteSizes;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.ProjectPaths;
import io.skep.compose.ship.LocalTree;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/** One service's {@code build}, confined to the checkout, as a request for {@code POST /skep/build}. */
final class BuildInputs {
    private static final int SECRET_BYTES_MAX = 500 << 10;

    private final ComposeProject project;
    private final CheckoutFiles files;
    private final ComposeNode build;
    private final Map<String, String> options = new TreeMap<>();
    private final Map<String, String> directories = new TreeMap<>();
    private final Map<String, String> directoryDigests = new TreeMap<>();
    private final List<DirectoryBuildRequest.Secret> secrets = new ArrayList<>();
    private byte[] dockerfile = new byte[0];
    private byte[] ignoreFile = new byte[0];
    private boolean remote;

    private BuildInputs(CommitProject commit, ComposeNode build) {
        this.project = commit.project();
        this.files = commit.files();
        this.build = build;
    }

    /** Reads the inputs, and reports those that are missing or not allowed. */
    static BuildInputs read(CommitProject commit, ComposeNode build, Diagnostics diagnostics) {
        BuildInputs inputs = new BuildInputs(commit, build);
        inputs.checkKeys(diagnostics);
        inputs.readOptions();
        try {
            inputs.readContext();
            inputs.readAdditionalContexts();
            inputs.readSecrets();
        } catch (IOException e) {
            diagnostics.error(build, String.valueOf(e.getMessage()));
        }
        return inputs;
    }

    private void checkKeys(Diagnostics diagnostics) {
        if (build.get("ssh").isSet()) {
            diagnostics.error(build.get("ssh"), "a followed stack has no SSH agent; pass a key as a build secret");
        }
        if (build.get("entitlements").isSet()) {
            diagnostics.error(
                    build.get("entitlements"),
                    "the builds of a followed stack get no access to the node; remove the key");
        }
        if (!build.get("network").text().matches("|default|none")) {
            diagnostics.error(
                    build.get("network"),
                    "the builds of a followed stack get no access to the node; expected default or none");
        }
        for (String key : List.of("cache_from", "cache_to", "tags")) {
            if (build.get(key).isSet()) {
                diagnostics.note(build.get(key), "has no effect in a followed stack");
            }
        }
    }

    private void readOptions() {
        build.get("args").members().forEach((name, value) -> {
            if (value.isPresent()) {
                options.put("build-arg:" + name, value.text());
            }
        });
        // Cache mounts would otherwise show the files of other builds.
        options.put("build-arg:BUILDKIT_CACHE_MOUNT_NS", "stack:" + project.name());
        build.get("labels").pairs().forEach((name, value) -> options.put("label:" + name, value));
        option("target", build.get("target").text());
        option("force-network-mode", build.get("network").text().equals("none") ? "none" : "");
        option("add-hosts", String.join(",", build.get("extra_hosts").texts()));
        option(
                "shm-size",
                build.get("shm_size").isSet()
                        ? String.valueOf(build.get("shm_size").number())
                        : "");
        option("image-resolve-mode", build.get("pull").flag() ? "pull" : "");
        option(
                "attest:provenance",
                build.get("provenance")
                        .text()
                        .replaceFirst("^true$", "mode=max")
                        .replaceFirst("^false$", ""));
        List<String> limits = new ArrayList<>();
        build.get("ulimits")
                .members()
                .forEach((name, limit) -> limits.add(name + "="
                        + limit.get("soft").number() + ":" + limit.get("hard").number()));
        option("ulimit", String.join(",", limits));
        option("no-cache", String.join(",", build.get("no_cache_filter").texts()));
        if (build.get("no_cache").flag()) {
            options.put("no-cache", "");
        }
    }

    private void option(String name, String value) {
        if (!value.isEmpty()) {
            options.put(name, value);
        }
    }

    private void readContext() throws IOException {
        String context = build.get("context").text();
        dockerfile = build.get("dockerfile_inline").text().getBytes(UTF_8);
        if (ProjectPaths.isRemote(context)) {
            options.put("context", url(context));
            option("filename", build.get("dockerfile").text());
            return;
        }
        addDirectory("context", context);
        String ignore = context + "/.dockerignore";
        if (dockerfile.length == 0) {
            String name = build.get("dockerfile").text();
            if (name.isEmpty()) {
                name = !isFile(context + "/Dockerfile") && isFile(context + "/dockerfile")
                        ? "dockerfile"
                        : "Dockerfile";
            }
            String path = ProjectPaths.resolve(context, name);
            dockerfile = limited(path, files.read(path), ComposeSource.BYTES_MAX);
            ignore = isFile(path + ".dockerignore") ? path + ".dockerignore" : ignore;
        }
        if (isFile(ignore)) {
            ignoreFile = limited(ignore, files.read(ignore), ComposeSource.BYTES_MAX);
        }
    }

    private void readAdditionalContexts() throws IOException {
        for (Map.Entry<String, String> context :
                build.get("additional_contexts").pairs().entrySet()) {
            String source = context.getValue();
            if (!ProjectPaths.isRemote(source)) {
                String name = "context-" + directories.size();
                addDirectory(name, source);
                source = "local:" + name;
            } else if (!source.startsWith("docker-image://")) {
                source = url(source);
            }
            options.put("context:" + context.getKey(), source);
        }
    }

    private String url(String context) throws IOException {
        if (!context.matches("https?://.*")) {
            throw new IOException("invalid build context \"" + context
                    + "\": expected a directory of the repository, or an HTTP or HTTPS URL");
        }
        remote = true;
        return context;
    }

    private void addDirectory(String name, String path) throws IOException {
        Path directory = files.resolve(path);
        if (!Files.isDirectory(directory)) {
            throw new IOException("the build context " + files.describe(path) + " is not a directory of the commit");
        }
        directories.put(name, directory.toString());
        directoryDigests.put(
                name,
                LocalTree.read(directory, _ -> true, Set.of(), Long.MAX_VALUE, _ -> {})
                        .digest());
    }

    private void readSecrets() throws IOException {
        for (ComposeNode reference : build.get("secrets").items()) {
            ComposeNode secret =
                    project.root().get("secrets").get(reference.get("source").text());
            String file = secret.get("file").text();
            byte[] content = file.isEmpty()
                    ? project.variables()
                            .getOrDefault(secret.get("environment").text(), "")
                            .getBytes(UTF_8)
                    : limited(file, files.readDecrypted(file), SECRET_BYTES_MAX);
            secrets.add(new DirectoryBuildRequest.Secret(
                    reference.get("target").or(reference.get("source")).text(), ByteString.copyFrom(content)));
        }
    }

    private boolean isFile(String path) {
        return files.kind(path).isFile();
    }

    private byte[] limited(String path, byte[] content, int bytesMax) throws IOException {
        if (content.length > bytesMax) {
            throw new IOException(files.describe(path) + " exceeds the limit of " + ByteSizes.format(bytesMax));
        }
        return content;
    }

    /** Lets the Dockerfile refer to an image that this commit has built, by its name in the Compose file. */
    void offerImage(String name, String reference) {
        Pattern word =
                Pattern.compile("(?<![\\w./:-])" + Pattern.quote(name.replaceFirst(":latest$", "")) + "(?![\\w./-])");
        String text =
                new String(dockerfile, UTF_8) + "\n" + build.get("args").pairs().values();
        // A named context would also replace a stage of that name.
        Pattern stage = Pattern.compile("(?i)\\sAS\\s+" + word.pattern());
        if (word.matcher(text).find() && !stage.matcher(text).find()) {
            options.putIfAbsent("context:" + name, "docker-image://" + reference);
        }
        options.replaceAll(
                (_, value) -> value.equals("docker-image://" + name) ? "docker-image://" + reference : value);
    }

    /** Whether the build must run even if its {@link #digest} is unchanged. */
    boolean alwaysRuns() {
        return remote || options.containsKey("no-cache") || build.get("pull").flag();
    }

    /** Identifies the inputs. As in the build cache, secrets do not count. */
    String digest(List<String> platforms) {
        return Digests.of(
                JsonText.compact(List.of(options, directoryDigests, base64(dockerfile), base64(ignoreFile), platforms))
                        .getBytes(UTF_8));
    }

    DirectoryBuildRequest request(String image, List<String> platforms, StoredLogins logins) {
        Map<String, String> all = new TreeMap<>(options);
        all.put("platform", String.join(",", platforms));
        return new DirectoryBuildRequest(
                image,
                directories,
                ByteString.copyFrom(dockerfile),
                ByteString.copyFrom(ignoreFile),
                all,
                secrets,
                logins.forBuilds());
    }

    private static String base64(byte[] content) {
        return Base64.getEncoder().encodeToString(content);
    }
}
