package io.skep.compose.edit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.apitypes.json.JsonEncoder;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StoredSource;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.CannedDaemon;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.deploy.StackPlan;
import io.skep.compose.file.ComposeException;
import io.skep.compose.file.Diagnostic;
import io.skep.compose.file.Diagnostics;
import io.skep.compose.file.SourceFiles;
import io.skep.http.JsonText;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Plans pasted files that are written as apps publish theirs. */
class StackEditTest {
    private final List<StackFiles.File> files = new ArrayList<>();
    private final Diagnostics diagnostics = new Diagnostics();
    private final CannedDaemon daemon = new CannedDaemon();

    @Test
    void plansWindowsFilesWithTheirOwnNameAndADataDirectoryFromAVariable() throws Exception {
        add(".env", StackFiles.Kind.VARIABLES, "\uFEFFPHOTOS=./photos\r\nCOMPOSE_PROJECT_NAME=other\r\n");
        add("base.yml", StackFiles.Kind.OTHER, "services: {plain: {image: album}}");

        StackPlan plan = paste("\uFEFF" + """
                name: album
                services:
                  web:
                    extends: {file: base.yml, service: plain}
                    env_file: .env
                    volumes: ["${PHOTOS}:/photos"]
                """.replace("\n", "\r\n"));

        assertThat(plan.services()).map(StackPlan.ServiceStep::name).containsExactly("app_web");
        assertThat(plan.services().getFirst().spec().toString())
                .contains("PHOTOS=./photos", "Source=app_photos")
                .doesNotContain("\r", "\uFEFF");
    }

    @Test
    void warnsOfMountsThatTheServiceMayNotGet() throws Exception {
        add("given.conf", StackFiles.Kind.OTHER, "x");

        var _ = paste("""
                services:
                  web:
                    image: album
                    volumes:
                      - $PWD/Routefile:/a
                      - ./conf/site.xml:/b:ro
                      - /etc/album:/c
                      - ./given.conf:/d
                      - ./conf.d:/e
                      - /etc/localtime:/f:ro
                      - {type: bind, source: /etc/new, target: /g, bind: {create_host_path: true}}
                """);

        assertThat(diagnostics.all())
                .filteredOn(each -> each.severity() == Diagnostic.Severity.WARNING
                        && each.key().contains("volumes"))
                .map(Diagnostic::message)
                .satisfiesExactly(
                        first -> assertThat(first).endsWith("add a file with the path Routefile"),
                        second -> assertThat(second).endsWith("add a file with the path conf/site.xml"),
                        third -> assertThat(third).contains("unless a node has /etc/album"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            build: ./web | the editor builds no images; set image
            image: album, env_file: db.env | add a file with that path
            image: album, volumes: ["~/photos:/photos"] | use a relative or absolute path
            image: album, profiles: [cpu] | COMPOSE_PROFILES in .env
            """)
    void anErrorNamesAFixThatNeedsNoTerminal(String keys, String fix) {
        assertThatThrownBy(() -> paste("services: {web: {" + keys + "}}")).isInstanceOf(ComposeException.class);
        assertThat(diagnostics.all())
                .map(Diagnostic::message)
                .singleElement()
                .asString()
                .contains(fix);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            404 | the registry does not have albun:latest
            401 | check the name, or deploy a private image from a terminal
            """)
    void anImageThatNobodyHasIsAnError(int registryStatus, String message) throws Exception {
        daemon.respond("/distribution/albun:latest/json", registryStatus, "{message: no}");
        daemon.respond("/skep/stacks/app/images/lookup", "{Images: [{}]}");

        assertThatThrownBy(() -> paste("services: {web: {image: albun}}")).isInstanceOf(ComposeException.class);
        assertThat(diagnostics.all()).singleElement().asString().contains("error: services.web.image", message);
    }

    /** The registry is unreachable, or a manager has the image. */
    @ParameterizedTest
    @CsvSource({"500, ''", "404, 'albun:latest'"})
    void anImageThatANodeMayGetIsANote(int registryStatus, String kept) throws Exception {
        daemon.respond("/distribution/albun:latest/json", registryStatus, "{message: no}");
        daemon.respond("/skep/stacks/app/images/lookup", "{Images: [{Reference: '" + kept + "'}]}");

        assertThat(paste("services: {web: {image: albun}}").services()).hasSize(1);
        assertThat(diagnostics.all())
                .filteredOn(each -> each.key().equals("services.web.image"))
                .map(Diagnostic::severity)
                .containsExactly(Diagnostic.Severity.NOTE);
    }

    @Test
    void aRemovedStackReturnsAsItLastRan() throws Exception {
        add("compose.yaml", StackFiles.Kind.COMPOSE, "services: {web: {image: album, ports: ['8080:80']}}");
        StackFiles project = project();
        JsonView last = new JsonView(Map.of(
                "Name", "app_web",
                "Labels", Map.of("io.skep.proxy.host", "album.home", "io.skep.proxy.login", "all"),
                "TaskTemplate", Map.of("ContainerSpec", Map.of("Image", "album:2@sha256:2"))));
        daemon.respond(
                "/skep/stacks/app/source",
                JsonText.compact(
                        JsonEncoder.object(new StoredSource(1, project, List.of(), List.of(), List.of(last)))));

        assertThat(plan(new StackEdit.Request("app", project, project, false))
                        .services()
                        .getFirst()
                        .spec()
                        .toString())
                .contains("io.skep.proxy.login=all", "Image=album:2@sha256:2")
                .doesNotContain("8080");
    }

    private void add(String path, StackFiles.Kind kind, String text) {
        files.add(SourceFiles.file(path, kind, text.getBytes(UTF_8)));
    }

    private StackPlan paste(String compose) throws Exception {
        add("compose.yaml", StackFiles.Kind.COMPOSE, compose);
        return plan(new StackEdit.Request("app", null, project(), false));
    }

    private StackFiles project() {
        return new StackFiles(
                StackFiles.Origin.NONE, files, List.of("compose.yaml"), List.of(), List.of(), List.of(), List.of());
    }

    private StackPlan plan(StackEdit.Request request) throws Exception {
        daemon.respond("/distribution/album:latest/json", "{Descriptor: {digest: 'sha256:1'}}");
        for (String list : List.of("/services", "/tasks", "/nodes")) {
            daemon.respond(list, "[]");
        }
        daemon.respond("/skep/volume-policy", "{}");
        daemon.respond("/skep/data", "{}");
        daemon.respond("/skep/stacks/check", "{Services: [{}]}");
        try (StackApi api = new StackApi(daemon);
                StackEdit edit = new StackEdit(api, request, diagnostics)) {
            return edit.plan();
        }
    }
}
