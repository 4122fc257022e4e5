package io.skep.api.source;

import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StackFiles.Kind;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class OperatorFilesTest {
    private static final String COMPOSE = "services: {web: {image: 'app:${TAG}'}}\n";
    private static final String VARIABLES = "# OLD=hunter1\nTAG=1\n\nSECRET='hunter2\nhunter3'\n";
    private static final StackFiles STORED = project(COMPOSE, variables(".env", VARIABLES));

    @ParameterizedTest
    @ValueSource(
            strings = {
                "services: {web: {image: $SECRET}}",
                "services: {web: {image: '${TAG:-${SECRET}}'}}",
                "services: {web: {environment: [SECRET]}}",
                "services: {web: {environment: {SECRET: }}}",
                "services: {web: {build: {args: [SECRET]}}}",
                "secrets: {key: {environment: SECRET}}",
                "{x-base: &base {image: $SECRET}, services: {web: {<<: *base}}}",
                "services: {web: {env_file: ./.env}}",
                "services: {web: {env_file: [{path: '${FILE:-.env}'}]}}",
                "services: {web: {label_file: /srv/shop/.env}}",
                "services: {web: {volumes: ['${PWD}/.env:/app/.env:ro']}}",
                "services: {base: {profiles: [none], env_file: .env}, web: {extends: base, profiles: !reset []}}",
                "configs: {settings: {file: .env}}"
            })
    void aVariableInUseIsShownButAnOperatorCannotPutOneToUse(String compose) {
        assertThat(shown(project(compose, variables(".env", VARIABLES)))).contains("hunter2");

        StackFiles merged = OperatorFiles.merged(STORED, project(compose, variables(".env", "TAG=1\n")));
        assertThat(shown(merged)).doesNotContain("hunter");
        assertThat(text(merged, ".env")).doesNotContain("SECRET");
        assertThat(text(merged, "unused.env")).contains("SECRET='hunter2\nhunter3'\n");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "services: {web: {image: app}} # $SECRET",
                "services: {web: {command: echo $$SECRET SECRET $SECRET_2}}",
                "services: {web: {environment: {SECRET: other}}}",
                "services: {web: {env_file: web/.env}}",
                "services: {web: {profiles: [debug], env_file: .env}}",
                "x-unused: {image: $SECRET}",
                "invalid: [$SECRET"
            })
    void otherVariablesAndCommentsAreHidden(String compose) {
        assertThat(shown(project(compose, variables(".env", VARIABLES)))).doesNotContain("hunter");
    }

    @Test
    void referencesAreFollowedThroughAllFiles() {
        StackFiles stored = project(
                "{include: [db/compose.yaml], services: {web: {env_file: web.env}}}",
                variables(".env", "A=a\nB=${A}\nC=c\nD=hunter\nE=${D}\nF=f\n"),
                variables("web.env", "# hunter\nURL=$B\nC\n"),
                file("db/compose.yaml", Kind.COMPOSE, "services: {db: {image: $G, extends: {file: base.yaml}}}"),
                file("db/base.yaml", Kind.COMPOSE, "services: {db: {user: $F}}"),
                variables("db/.env", "G=g\nH=hunter\n"),
                file("shell.env", Kind.SHELL, "D=hunter\nF=shell\n"),
                variables("notes.env", "A=hunter\n"));

        StackFiles shown = OperatorFiles.shown(stored);

        assertThat(text(shown, ".env")).isEqualTo("A=a\nB=${A}\nC=c\nF=f\n");
        assertThat(text(shown, "web.env")).isEqualTo("URL=$B\nC\n");
        assertThat(text(shown, "db/.env")).isEqualTo("G=g\n");
        assertThat(text(shown, "shell.env")).isEqualTo("F=shell\n");
        assertThat(shown.files()).map(StackFiles.File::path).doesNotContain("notes.env");
        assertThat(OperatorFiles.merged(stored, shown)).isEqualTo(stored);
    }

    @Test
    void anEditKeepsTheHiddenLinesInPlace() {
        assertThat(text(OperatorFiles.shown(STORED), ".env")).isEqualTo("TAG=1\n\n");

        assertThat(OperatorFiles.merged(STORED, project(COMPOSE, variables(".env", "TAG=2\n\n"))))
                .isEqualTo(project(COMPOSE, variables(".env", VARIABLES.replace("TAG=1", "TAG=2"))));
        assertThat(OperatorFiles.merged(STORED, STORED)).isEqualTo(STORED);
        assertThat(text(OperatorFiles.merged(STORED, project(COMPOSE)), ".env"))
                .isEqualTo("# OLD=hunter1\nSECRET='hunter2\nhunter3'\n");
    }

    @Test
    void aFileFromWindowsIsFilteredAndKeepsItsBytes() {
        ByteString content = ByteString.copyFrom(VARIABLES.replace("\n", "\r\n"), UTF_16);
        StackFiles stored = project(COMPOSE, new StackFiles.File(".env", Kind.VARIABLES, 0600, content));

        assertThat(text(OperatorFiles.shown(stored), ".env")).isEqualTo("TAG=1\n\n");
        assertThat(OperatorFiles.merged(stored, OperatorFiles.shown(stored))).isEqualTo(stored);
    }

    @Test
    void noSeriesOfSavesRevealsOrLosesAHiddenLine() {
        List<StackFiles> saves = List.of(
                project(COMPOSE, variables(".env", "TAG='")),
                project(COMPOSE, variables(".env", "TAG=$SECRET\n")),
                project(COMPOSE, variables(".env", "SECRET=mine\n")),
                project(COMPOSE, file("./.env", Kind.OTHER, "")),
                project(COMPOSE, file("unused.env", Kind.SHELL, "TAG=$SECRET\n")),
                project("services: {web: {image: $SECRET, env_file: [unused.env, unused-2.env]}}"),
                project("services: {web: {volumes: ['./.env:/a', './unused.env:/b']}}"),
                OperatorFiles.shown(STORED));
        for (StackFiles first : saves) {
            for (StackFiles second : saves) {
                StackFiles once = OperatorFiles.merged(STORED, first);
                StackFiles twice = OperatorFiles.merged(once, second);
                assertThat(shown(once) + shown(twice)).doesNotContain("hunter");
                assertThat(texts(twice)).contains("hunter1", "hunter2");
            }
        }
    }

    @Test
    void expansionIsBounded() {
        StackFiles large = project(COMPOSE, variables(".env", "A=" + "a".repeat(100_000) + "\nB=$A$A".repeat(1000)));

        assertThat(OperatorFiles.shown(large).files()).hasSize(1);
        assertThatThrownBy(() -> OperatorFiles.merged(STORED, large)).hasMessageContaining("too large");
    }

    private static String shown(StackFiles stored) {
        return texts(OperatorFiles.shown(stored));
    }

    private static String texts(StackFiles project) {
        return project.files().stream()
                .map(file -> file.content().toStringUtf8())
                .collect(Collectors.joining());
    }

    private static String text(StackFiles project, String path) {
        return project.files().stream()
                .filter(file -> file.path().equals(path))
                .map(file -> file.content().toStringUtf8())
                .collect(Collectors.joining());
    }

    private static StackFiles.File variables(String path, String text) {
        return file(path, Kind.VARIABLES, text);
    }

    private static StackFiles.File file(String path, Kind kind, String text) {
        return new StackFiles.File(path, kind, 0600, ByteString.copyFromUtf8(text));
    }

    private static StackFiles project(String compose, StackFiles.File... others) {
        return new StackFiles(
                new StackFiles.Origin("laptop", "/srv/shop", ""),
                Stream.concat(Stream.of(file("compose.yaml", Kind.COMPOSE, compose)), Stream.of(others))
                        .toList(),
                List.of("compose.yaml"),
                List.of(),
                List.of(),
                List.of(),
                List.of());
    }
}
