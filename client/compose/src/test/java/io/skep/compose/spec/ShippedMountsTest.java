package io.skep.compose.spec;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.volume.UsedData;
import io.skep.common.files.ShippedFiles;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.compose.file.ComposeInput;
import io.skep.compose.file.ComposeLoader;
import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ComposeProject;
import io.skep.compose.file.ComposeSource;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.LocalProjectFiles;
import io.skep.compose.file.TestProjects;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What relative bind mounts become, in a new stack and in one that is deployed already. */
class ShippedMountsTest {
    private static final BindOptions SHIP = new BindOptions(RelativeBinds.SHIP, Set.of());

    private final Diagnostics diagnostics = new Diagnostics();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a: {volumes: [./conf:/c:ro]}                               | a /c ro READ_ONLY ./conf
            a: {volumes: [./conf/app.ini:/c:ro]}                       | a /c config 644
            a: {volumes: [./empty:/c:ro]}                              | a /c ro READ_ONLY ./empty empty
            a: {volumes: [./empty:/c]}                                 | a /c rw WRITABLE ./empty empty
            a: {volumes: [./absent:/d]}                                | a /d rw WRITABLE ./absent
            a: {volumes: [./conf:/c], scale: 2}                        | a /c rw PER_TASK ./conf
            a: {volumes: [./conf:/c], deploy: {mode: global}}          | a /c rw PER_TASK ./conf
            a: {volumes: [./conf:/c]}, b: {volumes: [./conf:/r:ro]}    | a /c rw WRITABLE ./conf; b /r ro WRITABLE ./conf
            a: {volumes: [./conf/app.ini:/i:ro]}, b: {volumes: [.:/p]} | a /i ro WRITABLE . conf/app.ini; b /p rw WRITABLE .
            a: {volumes: [.:/p:ro]}, b: {volumes: [./data:/d]}         | a /p ro READ_ONLY .; a /p/data ro WRITABLE ./data; b /d rw WRITABLE ./data
            a: {volumes: [.:/p:ro, ./data:/p/data]}                    | a /p ro READ_ONLY .; a /p/data rw WRITABLE ./data
            a: {volumes: [../up:/u, .:/p]}                             | a /u rw WRITABLE ../up; a /p rw WRITABLE .
            """)
    void newStack(String services, String expected) throws IOException {
        assertThat(describe(convert(services, SHIP, DeployedStack.NONE))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"./data, false", "., false", "../up, false", "./var/db, true", "./my data, true"})
    void aVolumeTellsItsPathByItsNameOrElseByALabel(String path, boolean labelled) throws IOException {
        JsonView mount = spec(convert("a: {volumes: ['" + path + ":/d']}", SHIP, DeployedStack.NONE), "app_a")
                .list("TaskTemplate", "ContainerSpec", "Mounts")
                .getFirst();
        Map<String, String> labels = mount.texts("VolumeOptions", "Labels");

        assertThat(ShippedFiles.projectPath(mount.text("Source"), labels)).isEqualTo(path);
        assertThat(labels.containsKey("io.skep.files.path")).isEqualTo(labelled);
        assertThat(ShippedFiles.projectPath("app_data-00000000", labels)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            VOLUME | a: {volumes: [./conf:/c:ro, ./conf/app.ini:/i, ./absent:/d]}
            CONFIG | a: {volumes: [./conf/app.ini:/i:ro]}
            HOST   | a: {volumes: [./conf:/c, ./conf/app.ini:/i:ro]}
            SHIP   | a: {volumes: [./conf:/c, ./empty:/e, ./conf/app.ini:/i:ro, .:/p:ro]}
            """)
    void redeployKeepsTheTaskSpec(RelativeBinds earlier, String services) throws IOException {
        DeployedStack deployed = deployed(services, earlier);

        assertThat(spec(convert(services, SHIP, deployed), "app_a").at("TaskTemplate"))
                .isEqualTo(
                        deployed.specs().getOrDefault("app_a", JsonView.EMPTY).at("TaskTemplate"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a: {volumes: [./data:/d]}                 | a: {volumes: [./data:/d], scale: 3}       | a /d rw WRITABLE ./data
            a: {volumes: [./data:/d, ./data/db:/db]}  | a: {volumes: [./data/db:/db]}             | a /db rw WRITABLE ./data db
            a: {volumes: [./data/db:/db]}             | a: {volumes: [./data/db:/db, ./data:/d]}  | a /db rw WRITABLE ./data/db; a /d rw WRITABLE ./data; a /d/db rw WRITABLE ./data/db
            """)
    void dataStaysInItsVolumeWhenTheFileChanges(String before, String after, String expected) throws IOException {
        DeployedStack first = deployed(before, RelativeBinds.SHIP);
        StackModel second = convert(after, SHIP, first);

        assertThat(describe(second)).isEqualTo(expected);
        assertThat(describe(convert(after, SHIP, removed(first.specs()))))
                .as("removed before the change")
                .isEqualTo(expected);
        assertThat(describe(convert(after, SHIP, removed(specs(second)))))
                .as("removed after the change")
                .isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            SHIP | a: {volumes: [./data/db:/db]} | b: {volumes: [./data/db:/db, ./data:/d]} | b /db rw WRITABLE ./data/db; b /d rw WRITABLE ./data; b /d/db rw WRITABLE ./data/db
            HOST | a: {volumes: [./data:/d]}     | a: {volumes: [./data:/d]}                | a /d rw
            """)
    void aRemovedStackReturnsToItsData(RelativeBinds binds, String before, String after, String expected)
            throws IOException {
        assertThat(describe(convert(after, SHIP, removed(deployed(before, binds).specs()))))
                .isEqualTo(expected);
    }

    private static DeployedStack removed(Map<String, JsonView> specs) {
        List<UsedData.Mount> mounts = new ArrayList<>();
        specs.forEach((service, spec) -> spec.list("TaskTemplate", "ContainerSpec", "Mounts")
                .forEach(mount -> mounts.add(used(
                        service, mount.text("Target"), mount.text("Source"), mount.text("VolumeOptions", "Subpath")))));
        Set<String> volumes =
                Set.copyOf(mounts.stream().map(UsedData.Mount::source).toList());
        return new DeployedStack(Map.of(), Set.of(), new DeployedStack.Earlier(volumes, mounts));
    }

    private static UsedData.Mount used(String service, String target, String source, String subpath) {
        UsedData.Type type = source.startsWith("app_") ? UsedData.Type.VOLUME : UsedData.Type.BIND;
        return new UsedData.Mount(
                "app",
                service,
                target,
                0,
                type,
                source,
                subpath,
                "",
                "",
                "oak",
                "id",
                UsedData.Status.CURRENT,
                null,
                false,
                true,
                false,
                false,
                false);
    }

    @Test
    void returnsToItsVolumeOnlyFromDockersHostPath() throws IOException {
        String services = "a: {volumes: [./data:/d]}";
        Map<String, JsonView> ours = deployed("a: {volumes: [./data:/d, /srv:/srv]}", RelativeBinds.HOST)
                .specs();
        Map<String, JsonView> dockers =
                unlabelled(deployed(services, RelativeBinds.HOST).specs());
        DeployedStack.Earlier volume =
                new DeployedStack.Earlier(Set.of(RelativeSources.objectName("app", "./data")), List.of());

        assertThat(describe(convert(services, SHIP, new DeployedStack(dockers, Set.of(), volume))))
                .isEqualTo("a /d rw WRITABLE ./data");
        assertThat(describe(convert(services, SHIP, new DeployedStack(dockers, Set.of()))))
                .isEqualTo("a /d rw");
        assertThat(describe(convert(services, SHIP, new DeployedStack(ours, Set.of(), volume))))
                .isEqualTo("a /d rw");
    }

    @Test
    void anAbsoluteSourceInsideTheProjectIsShippedUnlessItIsOnTheNodes(@TempDir Path home) throws IOException {
        Path project = Files.createDirectories(home.resolve("app"));
        Path link = Files.createSymbolicLink(home.resolve("link"), project);
        Files.writeString(Files.createDirectories(home.resolve("Pictures")).resolve("cat"), "x");
        String services = "a: {volumes: ['${PWD}/config:/c', '~/Pictures:/p', '~/absent:/a']}";
        ComposeProject loaded = ComposeLoader.load(
                new ComposeInput(
                        "app",
                        List.of(new ComposeSource("compose.yaml", yaml(services).getBytes(UTF_8))),
                        new LocalProjectFiles(project),
                        List.of(),
                        Map.of("PWD", link.toString(), "HOME", home.toString()),
                        Set.of(),
                        Set.of()),
                diagnostics);

        StackModel fresh = StackConverter.convert(loaded, SHIP, DeployedStack.NONE, diagnostics);
        assertThat(describe(fresh)).isEqualTo("a /c rw WRITABLE ./config; a /p rw; a /a rw");
        assertThat(fresh.local().unshipped()).extracting(ComposeNode::text).containsExactly(home + "/Pictures");

        Map<String, JsonView> onNodes = specs(StackConverter.convert(loaded, RelativeBinds.HOST, diagnostics));
        DeployedStack deployed = new DeployedStack(onNodes, Set.of());
        assertThat(specs(StackConverter.convert(loaded, SHIP, deployed, diagnostics)))
                .isEqualTo(onNodes);
        DeployedStack removed = new DeployedStack(
                Map.of(),
                Set.of(),
                new DeployedStack.Earlier(Set.of(), List.of(used("app_a", "/c", link + "/config", ""))));
        assertThat(specs(StackConverter.convert(loaded, SHIP, removed, diagnostics)))
                .isEqualTo(onNodes);
        BindOptions overwrite = new BindOptions(RelativeBinds.SHIP, Set.of("./config"));
        assertThat(describe(StackConverter.convert(loaded, overwrite, deployed, diagnostics)))
                .isEqualTo(describe(fresh));
    }

    @Test
    void fileStaysAFileInACloneThatLacksIt() throws IOException {
        String services = "a: {volumes: [./empty:/e]}";
        StackModel stack = StackConverter.convert(
                TestProjects.load(yaml(services), diagnostics),
                SHIP,
                deployed(services, RelativeBinds.SHIP),
                diagnostics);

        assertThat(describe(stack)).isEqualTo("a /e rw WRITABLE ./empty empty");
    }

    @Test
    void overwriteShipsWhatWasDeployedInAnotherForm() throws IOException {
        String services = "a: {volumes: [./conf:/c:ro, ./conf/app.ini:/i]}";
        DeployedStack deployed = deployed(services, RelativeBinds.VOLUME);
        var _ = convert(services, SHIP, deployed);
        assertThat(diagnostics.all())
                .extracting(Diagnostic::message)
                .anyMatch(note -> note.endsWith("--overwrite ./conf"));

        assertThat(describe(convert(services, new BindOptions(RelativeBinds.SHIP, Set.of("./conf")), deployed)))
                .isEqualTo(
                        "a /c ro READ_ONLY ./conf; a /c/app.ini ro WRITABLE ./conf/app.ini app.ini; a /i rw WRITABLE ./conf/app.ini app.ini");
        assertThatThrownBy(() -> convert(services, new BindOptions(RelativeBinds.SHIP, Set.of("./cnof")), deployed))
                .hasMessageContaining("invalid --overwrite \"./cnof\"");
    }

    @Test
    void serviceOfAnOlderReleaseGetsNoLabelForVolumesThatArePinnedAlready() throws IOException {
        String named = "a: {volumes: [data:/d]}}\nvolumes: {data: {}";
        Map<String, JsonView> old = unlabelled(specs(convert(named, SHIP, DeployedStack.NONE)));
        DeployedStack pinned = new DeployedStack(old, Set.of("app_data"));

        assertThat(spec(convert(named, SHIP, pinned), "app_a").texts("Labels")).containsOnlyKeys(StackLabels.NAMESPACE);
        for (StackModel labelled : List.of(
                convert(named, SHIP, new DeployedStack(old, Set.of())),
                convert(named.replace("data:/d", "data:/d, /anonymous"), SHIP, pinned))) {
            assertThat(spec(labelled, "app_a").texts("Labels")).containsEntry("io.skep.volumes", "keep");
        }
    }

    @Test
    void aRedeployNotesOnlyWhatIsNewOrNeedsADecision() throws IOException {
        String first = "a: {volumes: ['./data:/d:Z', './conf/app.ini:/i:ro'], expose: [80], networks: [n]},"
                + " b: {volumes: [./scratch:/s], scale: 2}";
        DeployedStack deployed =
                new DeployedStack(specs(withNetwork(first, DeployedStack.NONE, diagnostics)), Set.of());
        assertThat(diagnostics.all()).hasSize(6);

        Diagnostics unchanged = new Diagnostics();
        withNetwork(first, deployed, unchanged);
        assertThat(unchanged.all()).isEmpty();

        Diagnostics changed = new Diagnostics();
        withNetwork(
                first.replace("./scratch:/s", "./scratch:/s, ./more:/m").replace("expose", "user: $UNSET, expose")
                        + ", a.b: {volumes: [./new:/n], expose: [80]}",
                deployed,
                changed);
        assertThat(changed.all())
                .map(note -> note.key())
                .containsExactlyInAnyOrder(
                        "services.a.user",
                        "services.b.volumes.source",
                        "services.a.b.expose",
                        "services.a.b.volumes.source");
    }

    private static StackModel withNetwork(String services, DeployedStack deployed, Diagnostics found)
            throws IOException {
        String yaml = yaml(services) + "\nnetworks: {n: {driver: bridge}}";
        return StackConverter.convert(TestProjects.load(yaml, found, "conf/app.ini", "x"), SHIP, deployed, found);
    }

    private DeployedStack deployed(String services, RelativeBinds binds) throws IOException {
        return new DeployedStack(
                specs(convert(services, new BindOptions(binds, Set.of()), DeployedStack.NONE)), Set.of());
    }

    private StackModel convert(String services, BindOptions binds, DeployedStack deployed) throws IOException {
        return StackConverter.convert(
                TestProjects.load(yaml(services), diagnostics, "conf/app.ini", "x", "empty", ""),
                binds,
                deployed,
                diagnostics);
    }

    private static String yaml(String services) {
        return "services: {"
                + services.replace("{volumes", "{image: i, volumes").replace("{container", "{image: i, container")
                + "}";
    }

    private static Map<String, JsonView> specs(StackModel stack) throws IOException {
        Map<String, JsonView> specs = new HashMap<>();
        for (StackModel.Service service : stack.services()) {
            specs.put(
                    service.name(),
                    JsonView.read(JsonText.compact(service.spec()).getBytes(UTF_8)));
        }
        return specs;
    }

    private static JsonView spec(StackModel stack, String service) throws IOException {
        return Objects.requireNonNull(specs(stack).get(service));
    }

    private static String describe(StackModel stack) throws IOException {
        List<String> mounts = new ArrayList<>();
        for (StackModel.Service service : stack.services()) {
            String key = service.name().substring("app_".length());
            JsonView container = spec(stack, service.name()).at("TaskTemplate", "ContainerSpec");
            container
                    .list("Mounts")
                    .forEach(mount -> mounts.add(String.join(
                                    " ",
                                    key,
                                    mount.text("Target"),
                                    mount.flag("ReadOnly") ? "ro" : "rw",
                                    mount.text("VolumeOptions", "Labels", "io.skep.files"),
                                    mount.text("VolumeOptions", "Subpath"))
                            .strip()));
            container
                    .list("Configs")
                    .forEach(config -> mounts.add(key + " " + config.text("File", "Name") + " config "
                            + Long.toOctalString(config.number("File", "Mode"))));
        }
        return String.join("; ", mounts);
    }

    /** Returns the specs as the docker CLI deploys them. */
    private static Map<String, JsonView> unlabelled(Map<String, JsonView> specs) {
        Map<String, JsonView> plain = new HashMap<>();
        specs.forEach(
                (name, spec) -> plain.put(name, new JsonView(Map.of("TaskTemplate", spec.fields("TaskTemplate")))));
        return plain;
    }
}
