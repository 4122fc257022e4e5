package io.skep.compose.deploy;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.files.FileTree;
import io.skep.common.files.FileTree.Entry;
import io.skep.common.files.FileTreeReader;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.spec.BindOptions;
import io.skep.compose.spec.DeployedStack;
import io.skep.compose.spec.RelativeBinds;
import io.skep.compose.spec.StackConverter;
import io.skep.compose.spec.StackModel;
import io.skep.http.EngineConnection;
import io.skep.http.JsonText;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Deploys a service that mounts {@code ./conf}. Each test says how the volume differs from the project. */
class FileShipperTest {
    private static final Instant DEPLOYED = Instant.parse("2001-01-01T00:00:00Z");
    private static final Map<String, Object> OUTDATED = difference("changed", true, "other");
    private static final Map<String, Object> MISSING = difference("missing", true, "unknown");
    private static final Map<String, Object> CHANGED_BY_APP = difference("changed", false, "this");
    private static final Map<String, Object> CHANGED_BY_BOTH = difference("changed", false, "other");
    private static final String SQLITE = "printf 'SQLite format 3\\0' >conf/rows; truncate -s 4096 conf/rows;";

    private final Map<String, byte[]> indexes = new HashMap<>();
    private final Map<String, Map<String, Object>> volume = new HashMap<>();
    private Path project = Path.of("");
    private String mount = "./conf:/conf";
    private long bytesMax = ShippingOptions.DEFAULT_BYTES_MAX;
    private Instant created = DEPLOYED;
    private boolean hasData;
    private @Nullable JsonView deployed;
    private List<String> notes = List.of();

    @BeforeEach
    void createProject(@TempDir Path directory) throws Exception {
        project = Files.createDirectories(directory.resolve("app/conf"))
                .resolve("..")
                .normalize();
    }

    @Test
    void shipsAnEditedFileWithoutGit() throws Exception {
        first("echo 1 | tee conf/app.conf conf/other.conf; printf '\\0' >conf/logo.png");
        assertThat(deploy()).isEmpty();

        sh("echo 22 >conf/app.conf; printf '\\0\\0' >conf/logo.png; mkdir conf/d; echo 2 >conf/d/new");
        volume.putAll(Map.of("app.conf", OUTDATED, "logo.png", OUTDATED, "d/new", MISSING));
        assertThat(deploy())
                .containsExactly(
                        "./conf/app.conf: 2 B -> 3 B, new content",
                        "./conf/d/new:  -> 2 B",
                        "./conf/logo.png: 1 B -> 2 B, new content");
        assertThat(tree("untracked")).containsExactly("app.conf", "d/new", "logo.png");
        assertThat(labels()).containsEntry("io.skep.files.revision", "2");
        assertThat(notes).isEmpty();

        assertThat(deploy()).as("before the task has started").isEmpty();
        volume.clear();
        assertThat(deploy()).isEmpty();
    }

    @Test
    void shipsAnIgnoredFileAndKeepsItForAFreshClone() throws Exception {
        first("git init -q; echo 1 | tee conf/app.conf conf/local.conf conf/secret.conf; git add conf/app.conf");
        sh("echo 2 >conf/local.conf");
        volume.put("local.conf", OUTDATED);
        assertThat(deploy()).containsExactly("./conf/local.conf: 2 B -> 2 B, new content");

        volume.clear();
        sh("rm conf/local.conf conf/secret.conf");
        assertThat(deploy()).isEmpty();
        sh("echo 2 >conf/app.conf");
        assertThat(deploy()).containsExactly("./conf/app.conf: 2 B -> 2 B, new content");
        assertThat(tree("untracked")).containsExactly("local.conf");
        assertThat(labels()).doesNotContainKey("io.skep.files.removed");
    }

    @Test
    void namesOnlyTheFilesThatBothSidesHaveChanged() throws Exception {
        first("echo 1 | tee conf/both conf/theirs conf/consumed");
        sh("echo 2 >conf/both");
        volume.putAll(Map.of("both", CHANGED_BY_BOTH, "theirs", CHANGED_BY_APP, "consumed", MISSING));
        assertThat(deploy()).isEmpty();
        assertThat(notes).singleElement().asString().endsWith("skep stack deploy app --overwrite ./conf/both");

        assertThat(deploy("./conf/both")).containsExactly("./conf/both:  -> overwritten");
        assertThat(tree("untracked")).containsExactly("theirs");
        assertThat(notes).isEmpty();
        volume.remove("both");
        assertThat(deploy()).isEmpty();
    }

    @Test
    void leavesDatabasesAloneAndDoesNotReadThem() throws Exception {
        first(SQLITE + "mkdir -p conf/pg/base conf/uploads; echo 1 | tee conf/app.ini conf/pg/PG_VERSION"
                + " conf/pg/base/1 conf/pg/pg_hba.conf conf/uploads/a");
        sh("truncate -s 8G conf/rows conf/pg/base/1; echo 2 | tee conf/rows-wal conf/pg/base/2 conf/uploads/b");
        volume.putAll(Map.of("rows", OUTDATED, "rows-wal", MISSING, "pg/base/1", OUTDATED, "uploads/b", MISSING));
        assertThat(deploy()).isEmpty();
        assertThat(notes).singleElement().asString().contains("in ./conf/uploads/b, ./conf/pg, ./conf/rows,");

        sh("echo 2 | tee conf/app.ini conf/pg/pg_hba.conf");
        volume.putAll(Map.of("app.ini", OUTDATED, "pg/pg_hba.conf", OUTDATED));
        assertThat(deploy()).hasSize(2);
        assertThat(tree("untracked")).containsExactly("app.ini", "pg/pg_hba.conf");
    }

    @Test
    void shipsNoBinaryFileBesideOneThatTheApplicationHasChanged() throws Exception {
        first("printf '\\0' | tee conf/index conf/table");
        sh("printf '\\0\\0' | tee conf/index conf/table");
        volume.putAll(Map.of("index", CHANGED_BY_BOTH, "table", OUTDATED));
        assertThat(deploy()).isEmpty();
    }

    @Test
    void findsSettingsInASourceAboveTheLimit() throws Exception {
        first("echo 1 >conf/app.ini");
        bytesMax = 4 << 20;
        sh("echo 2 >conf/app.ini; truncate -s 8G conf/video");
        volume.putAll(Map.of("app.ini", OUTDATED, "video", MISSING));
        assertThat(deploy()).containsExactly("./conf/app.ini: 2 B -> 2 B, new content");
        assertThat(notes).singleElement().asString().contains("exceeds the limit of 4", "--max-ship-size");
    }

    @Test
    void removesWhatGitHasMovedOrRemoved() throws Exception {
        first("git init -q; mkdir conf/old; echo 1 | tee conf/old/a conf/cached; echo 22 >conf/b; git add conf");
        sh("git mv conf/old conf/new; git rm -qf conf/b; git rm -q --cached conf/cached");
        assertThat(deploy())
                .containsExactly(
                        "./conf/b: 3 B -> ",
                        "./conf/cached: no longer shipped, but stays in the volume -> ",
                        "./conf/new:  -> directory",
                        "./conf/new/a:  -> 2 B",
                        "./conf/old: directory -> ",
                        "./conf/old/a: 2 B -> ");
        assertThat(entries("removed"))
                .filteredOn(entry -> entry.mode() == ShippedFiles.REMOVED_MODE)
                .map(Entry::path)
                .containsExactly("b", "old", "old/a");
        assertThat(deploy()).isEmpty();

        sh("echo 3 >conf/b; git add conf/b");
        deploy();
        assertThat(tree("removed")).containsExactly("old/a");
    }

    @Test
    void withoutGitRemovesOnlyRenamedFilesAndSettings() throws Exception {
        first("mkdir conf/d; for f in keep.conf gone.conf old photo.jpg d/a.conf; do echo $f >conf/$f; done");
        sh("mv conf/old conf/new; rm conf/gone.conf conf/photo.jpg conf/d/a.conf");
        volume.put("new", MISSING);
        assertThat(deploy())
                .containsExactly("./conf/gone.conf: 10 B -> ", "./conf/old: 4 B -> ", "./conf/new:  -> 4 B");

        volume.clear();
        sh("rm -r conf");
        assertThat(deploy()).isEmpty();
    }

    @Test
    void namesEachRemovedFileOnce() throws Exception {
        first("git init -q; for f in a b c; do echo $f >conf/$f.jpg; done; git add conf");
        sh("git rm -qf conf/a.jpg");
        deploy();
        assertThat(notes)
                .singleElement()
                .asString()
                .contains("no longer has ./conf/a.jpg;")
                .endsWith(".replaced-TIME");
        deploy();
        assertThat(notes).isEmpty();

        sh("git rm -qf conf/b.jpg");
        deploy();
        assertThat(notes).singleElement().asString().contains("no longer has ./conf/b.jpg;");
    }

    @Test
    void removesNoFileOfADatabase() throws Exception {
        first("git init -q; mkdir conf/pg; echo 1 | tee conf/pg/PG_VERSION conf/pg/1 conf/a.db; git add conf");
        sh("git rm -qrf conf");
        deploy();
        assertThat(labels()).doesNotContainKey("io.skep.files.removed");
    }

    @Test
    void aStoredVersionWithoutARevisionChangesOnlyWithTheProject() throws Exception {
        first("echo 1 | tee conf/app.conf conf/theirs conf/consumed");
        keepOnlyTreeAndSeed();
        volume.putAll(Map.of("theirs", CHANGED_BY_APP, "consumed", MISSING));
        assertThat(deploy()).isEmpty();

        sh("echo 2 >conf/app.conf");
        volume.put("app.conf", OUTDATED);
        assertThat(deploy()).hasSize(1);
        assertThat(tree("untracked")).containsExactly("app.conf");
        assertThat(labels()).containsEntry("io.skep.files.revision", "1");
    }

    @Test
    void anImportedVolumeDoesNotGetBackWhatTheApplicationDeleted() throws Exception {
        hasData = true;
        first("echo 1 >conf/consumed");
        keepOnlyTreeAndSeed();
        volume.put("consumed", MISSING);
        assertThat(deploy()).isEmpty();

        sh("echo 2 >conf/new.conf; touch -t 209901010000 conf/new.conf");
        volume.put("new.conf", MISSING);
        assertThat(deploy()).containsExactly("./conf/new.conf:  -> 2 B");
        volume.remove("new.conf");
        assertThat(deploy()).isEmpty();
    }

    @Test
    void recordsTheFilesOfAnExistingVolumeUnderAHigherRevision() throws Exception {
        hasData = true;
        first("echo 1 >conf/app.conf");
        assertThat(tree("untracked")).containsExactly("app.conf");
        assertThat(labels()).containsEntry("io.skep.files.revision", String.valueOf(DEPLOYED.getEpochSecond()));
    }

    @Test
    void notesEncryptedFilesAndLfsPointersWhenTheyAreShipped() throws Exception {
        mount += ":ro";
        first("""
                printf 'key: ENC[AES256_GCM,data:AA==]\\nsops:\\n  version: 3\\n' >conf/keys.yaml
                printf 'version https://git-lfs.github.com/spec/v1\\r\\noid sha256:00\\r\\nsize 9\\r\\n' >conf/logo.png
                echo 'See version https://git-lfs.github.com/spec/v1 and ENC[' >conf/README
                """);
        assertThat(notes)
                .satisfiesExactly(
                        note -> assertThat(note).contains("gets ./conf/keys.yaml still encrypted"),
                        note -> assertThat(note).contains("pointer in place of ./conf/logo.png;"));
        deploy();
        assertThat(notes).isEmpty();

        mount = "./conf/logo.png:/logo.png:ro";
        deploy();
        assertThat(notes).anyMatch(note -> note.contains("pointer in place of ./conf/logo.png;"));
    }

    private static Map<String, Object> difference(String reason, boolean updatable, String shipped) {
        return Map.of("Reason", reason, "Updatable", updatable, "Shipped", shipped);
    }

    private void sh(String script) throws Exception {
        Process shell = new ProcessBuilder("sh", "-ec", script)
                .directory(project.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(shell.getInputStream().readAllBytes(), UTF_8);
        assertThat(shell.waitFor()).as(output).isZero();
    }

    private void first(String script) throws Exception {
        sh(script);
        try (var files = Files.walk(project.resolve("conf"))) {
            for (Path file : files.toList()) {
                Files.setLastModifiedTime(file, FileTime.from(DEPLOYED.minusSeconds(1)));
            }
        }
        created = Files.getLastModifiedTime(Files.createFile(project.resolve("now")))
                .toInstant();
        deploy();
        hasData = true;
    }

    /** Returns the changed files, and checks that the spec changes only with them. */
    private List<String> deploy(String... overwrite) throws IOException {
        byte[] yaml = ("services: {web: {image: nginx, volumes: ['" + mount + "']}}").getBytes(UTF_8);
        Diagnostics diagnostics = new Diagnostics();
        ComposeInput input = new ComposeInput(
                "app",
                List.of(new ComposeSource("compose.yaml", yaml)),
                new LocalProjectFiles(project),
                List.of(),
                Map.of(),
                Set.of(),
                Set.of());
        StackModel stack = StackConverter.convert(
                ComposeLoader.load(input, diagnostics),
                new BindOptions(RelativeBinds.SHIP, Set.of(overwrite)),
                DeployedStack.NONE,
                diagnostics);
        JsonView before = Objects.requireNonNullElse(deployed, JsonView.EMPTY);
        Map<String, Object> spec = stack.services().getFirst().spec();
        try (StackApi api = new StackApi(Exchange::new)) {
            FileShipper shipper = new FileShipper(
                    api, stack, new ShippingOptions(bytesMax, InstantSource.fixed(DEPLOYED), _ -> {}), diagnostics);
            JsonView service = new JsonView(
                    Map.of("CreatedAt", created.toString(), "UpdatedAt", DEPLOYED.toString(), "Spec", before.fields()));
            shipper.read(List.of(new DeployedService(service, List.of(), Set.of())));
            List<String> changes = shipper.changes(spec, before).stream()
                    .map(field -> field.path() + ": " + field.before() + " -> " + field.after())
                    .toList();
            shipper.uploads().send(api, _ -> {});
            Map<String, String> earlier = labels();
            deployed = new JsonView(shipper.withDigests(spec));
            assertThat(labels().isEmpty() || labels().equals(earlier)).isEqualTo(changes.isEmpty());
            notes = diagnostics.all().stream()
                    .map(Diagnostic::message)
                    .filter(note -> !note.contains(" becomes the "))
                    .toList();
            return changes;
        }
    }

    /** Leaves the labels that format 5 has stored. */
    private void keepOnlyTreeAndSeed() {
        Map<String, String> labels = new HashMap<>(labels());
        labels.keySet().removeIf(key -> key.startsWith("io.skep.files.") && !key.endsWith(".seed"));
        JsonView spec = Objects.requireNonNull(deployed);
        String[] mounts = {"TaskTemplate", "ContainerSpec", "Mounts"};
        Object mount = SpecEdits.with(spec.list(mounts).getFirst().fields(), labels, "VolumeOptions", "Labels");
        deployed = new JsonView(SpecEdits.with(spec.fields(), List.of(mount), mounts));
    }

    private Map<String, String> labels() {
        return Objects.requireNonNullElse(deployed, JsonView.EMPTY)
                .list("TaskTemplate", "ContainerSpec", "Mounts")
                .stream()
                .map(each -> each.texts("VolumeOptions", "Labels"))
                .findFirst()
                .orElseGet(Map::of);
    }

    private List<Entry> entries(String label) throws IOException {
        String digest = labels().get("io.skep.files." + label);
        return digest == null ? List.of() : entries(Objects.requireNonNull(indexes.get(digest)));
    }

    private static List<Entry> entries(byte[] index) throws IOException {
        List<Entry> entries = new ArrayList<>();
        FileTreeReader reader = new FileTreeReader(new ByteArrayInputStream(index));
        for (Entry entry = reader.next(); entry != null; entry = reader.next()) {
            entries.add(entry);
        }
        return entries;
    }

    private List<String> tree(String label) throws IOException {
        return entries(label).stream()
                .filter(entry -> entry.kind() != FileTree.Kind.DIRECTORY)
                .map(Entry::path)
                .toList();
    }

    /** Returns the body of the manager's response, or null for status 404. */
    private byte @Nullable [] handle(String method, String path, byte[] body) throws IOException {
        String digest = URLDecoder.decode(path.substring(path.lastIndexOf('/') + 1), UTF_8);
        if (path.startsWith("/skep/files/trees/")) {
            if (method.equals("PUT")) {
                indexes.put(digest, body);
            }
            return method.equals("GET") || !indexes.containsKey(digest) ? indexes.get(digest) : new byte[0];
        }
        List<Map<String, Object>> differences = new ArrayList<>();
        for (Entry entry : path.endsWith("/compare") ? entries(body) : List.<Entry>of()) {
            if (volume.containsKey(entry.path())) {
                differences.add(new HashMap<>(volume.get(entry.path())));
                differences.getLast().put("Path", entry.path());
            }
        }
        return JsonText.compact(Map.of("Exists", hasData, "Differences", differences))
                .getBytes(UTF_8);
    }

    /** Handles its request when the client starts to read. */
    private final class Exchange implements EngineConnection {
        private final ByteArrayOutputStream request = new ByteArrayOutputStream();
        private @Nullable InputStream response;

        @Override
        public InputStream input() {
            if (response == null) {
                String[] parts = request.toString(ISO_8859_1).split("\r\n\r\n", 2);
                String[] line = parts[0].split("[ ?]", 3);
                try {
                    byte[] body = handle(line[0], line[1], parts[1].getBytes(ISO_8859_1));
                    String content = body == null ? "" : new String(body, ISO_8859_1);
                    response = new ByteArrayInputStream(("HTTP/1.1 " + (body == null ? 404 : 200)
                                    + " \r\nConnection: close\r\nContent-Length: " + content.length() + "\r\n\r\n"
                                    + content)
                            .getBytes(ISO_8859_1));
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }
            return response;
        }

        @Override
        public OutputStream output() {
            return request;
        }

        @Override
        public boolean isOpen() {
            return response == null;
        }

        @Override
        public String errorOutput() {
            return "";
        }

        @Override
        public void close() {}
    }
}
