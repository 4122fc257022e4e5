package io.skep.builder.plan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.LineRange;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests planning. The expected messages and configurations are from dockerd 28.5.2. */
final class PlannerTest {
    private final List<String> asked = new ArrayList<>();

    private BuildPlan plan(String text, BuildRequest request) throws InterruptedException {
        return Planner.plan(Dockerfile.parse(text), request, (name, platform) -> {
            asked.add(name + platform);
            if (name.startsWith("gone")) {
                throw new BuildException("not found", LineRange.NONE);
            }
            Map<String, @Nullable Object> config = new HashMap<>(
                    Map.of("Env", List.of("PATH=/bin"), "Labels", Map.of("v", "latest"), "Cmd", List.of("sh")));
            if (name.equals("parent")) {
                config.put("OnBuild", List.of("RUN from parent", "COPY <<EOF /f\ntext\nEOF"));
            }
            return new BaseImage(
                    "docker.io/library/" + name + ":latest",
                    "sha256:1",
                    Map.of("architecture", "amd64", "os", "linux", "config", config));
        });
    }

    private static BuildRequest request(String target, Map<String, @Nullable String> arguments) {
        return new BuildRequest(target, arguments, Map.of(), "", "linux/amd64", Map.of());
    }

    private BuildPlan plan(String text) throws InterruptedException {
        return plan(text, request("", Map.of()));
    }

    private static List<String> history(BuildPlan plan) {
        return plan.history().stream().map(BuildPlan.HistoryEntry::createdBy).toList();
    }

    private static Map<?, ?> config(BuildPlan plan) {
        return (Map<?, ?>) java.util.Objects.requireNonNull(plan.config().get("config"));
    }

    private static BuildStep.Run run(BuildStep step) {
        return (BuildStep.Run) step;
    }

    @Test
    void writesSameConfigAsDocker() throws Exception {
        BuildPlan plan = plan("""
                FROM bb AS base
                ARG V=1 W
                ENV A=b C="d e"
                FROM base
                ARG U=$V
                RUN   echo   $V  ; mkdir /q
                RUN ["/bin/sh","-c","echo a b"]
                RUN <<EOF
                echo here
                echo doc
                EOF
                RUN cat <<EOF >/f
                x $V
                EOF
                COPY --chown=1:2 --chmod=640 a.txt "d/x" /n/
                COPY --from=base /bin/busybox /bb2
                COPY <<EOF /hd
                v=$V
                EOF
                WORKDIR w
                WORKDIR x
                USER 1000
                EXPOSE 80 90/udp 7000-7001 8080:81
                VOLUME /v ["/w"]
                LABEL x=y "z y"='q r'
                SHELL ["/bin/sh","-ec"]
                CMD x "y"
                ENTRYPOINT ["a","b"]
                HEALTHCHECK --interval=90s --retries=3 CMD true
                STOPSIGNAL SIGINT
                ONBUILD RUN echo hi
                MAINTAINER me
                """, request("", Map.of("W", "w", "unused", "1")));

        assertThat(history(plan))
                .containsExactly(
                        "ARG V=1 W=w",
                        "ENV A=b C=d e",
                        "ARG U=1",
                        "RUN |3 V=1 W=w U=1 /bin/sh -c echo   $V  ; mkdir /q # buildkit",
                        "RUN |3 V=1 W=w U=1 /bin/sh -c echo a b # buildkit",
                        "RUN |3 V=1 W=w U=1 /bin/sh -c echo here\necho doc\n # buildkit",
                        "RUN |3 V=1 W=w U=1 /bin/sh -c cat <<EOF >/f\nx $V\nEOF # buildkit",
                        "COPY --chown=1:2 --chmod=640 a.txt d/x /n/ # buildkit",
                        "COPY /bin/busybox /bb2 # buildkit",
                        "COPY <<EOF /hd # buildkit",
                        "WORKDIR /w",
                        "WORKDIR /w/x",
                        "USER 1000",
                        "EXPOSE [7000/tcp 7001/tcp 80/tcp 81/tcp 90/udp]",
                        "VOLUME [/v [/w]]",
                        "LABEL x=y z y=q r",
                        "SHELL [/bin/sh -ec]",
                        "CMD [\"/bin/sh\" \"-ec\" \"x \\\"y\\\"\"]",
                        "ENTRYPOINT [\"a\" \"b\"]",
                        "HEALTHCHECK &{[\"CMD-SHELL\" \"true\"] \"1m30s\" \"0s\" \"0s\" \"0s\" '\\x03'}",
                        "STOPSIGNAL SIGINT",
                        "MAINTAINER me");
        assertThat(plan.config()).containsEntry("author", "me");
        assertThat(plan.unusedArguments()).containsExactly("unused");
        Map<String, Object> wanted = new HashMap<>();
        wanted.put("User", "1000");
        wanted.put(
                "ExposedPorts",
                Map.of(
                        "7000/tcp",
                        Map.of(),
                        "7001/tcp",
                        Map.of(),
                        "80/tcp",
                        Map.of(),
                        "81/tcp",
                        Map.of(),
                        "90/udp",
                        Map.of()));
        wanted.put("Env", List.of("PATH=/bin", "A=b", "C=d e"));
        wanted.put("Entrypoint", List.of("a", "b"));
        wanted.put("Cmd", List.of("/bin/sh", "-ec", "x \"y\""));
        wanted.put("Volumes", Map.of("/v", Map.of(), "[/w]", Map.of()));
        wanted.put("WorkingDir", "/w/x");
        wanted.put("Labels", Map.of("v", "latest", "x", "y", "z y", "q r"));
        wanted.put("StopSignal", "SIGINT");
        wanted.put("ArgsEscaped", true);
        wanted.put(
                "Healthcheck",
                Map.of("Test", List.of("CMD-SHELL", "true"), "Interval", 90_000_000_000L, "Retries", 3L));
        wanted.put("OnBuild", List.of("RUN echo hi"));
        wanted.put("Shell", List.of("/bin/sh", "-ec"));
        assertThat(config(plan)).isEqualTo(wanted);
    }

    @Test
    void skipsUnusedStages() throws Exception {
        String text = """
                ARG BASE=bb
                FROM gone AS unused
                RUN false
                FROM $BASE AS one
                RUN a
                FROM one AS two
                RUN b
                FROM bb2 AS three
                """;

        BuildStep last = plan(text, request("TWO", Map.of())).result();

        assertThat(asked).containsExactly("bb");
        assertThat(last.label().title()).isEqualTo("[two 1/1] RUN b");
        assertThat(run(run(last).parent()).parent().label().title())
                .isEqualTo("[one 1/2] FROM docker.io/library/bb:latest");
        assertThat(plan(text, request("1", Map.of("BASE", "other"))).history()).hasSize(1);
        assertThatThrownBy(() -> plan(text, request("four", Map.of())))
                .hasMessage("target stage \"four\" could not be found");
        assertThatThrownBy(() -> plan(text, request("unused", Map.of()))).hasMessage("gone: not found");
    }

    @Test
    void setsVariablesInOrder() throws Exception {
        BuildStep.Run step = run(
                plan("""
                        ARG G=global
                        FROM bb
                        ARG G TARGETARCH NONE
                        ENV E=env abc=hello
                        ENV abc=bye def=$abc
                        ARG E
                        RUN env
                        """, request("", Map.of("E", "cmd", "http_proxy", "p"))).result());

        assertThat(step.environment())
                .containsExactlyInAnyOrder(
                        "PATH=/bin",
                        "G=global",
                        "TARGETARCH=amd64",
                        "E=cmd",
                        "abc=bye",
                        "def=hello",
                        "HTTP_PROXY=p",
                        "http_proxy=p");
        assertThat(step.label().lines()).isEqualTo(new LineRange(7, 7));
    }

    @Test
    void runsOnbuildTriggersOfBaseImage() throws Exception {
        BuildPlan plan = plan("FROM parent\nRUN own\n");

        assertThat(history(plan))
                .containsExactly(
                        "RUN /bin/sh -c from parent # buildkit",
                        "COPY <<EOF /f # buildkit",
                        "RUN /bin/sh -c own # buildkit");
        assertThat(config(plan).containsKey("OnBuild")).isFalse();
        assertThat(plan.result().label().title()).isEqualTo("[4/4] RUN own");

        BuildPlan ofStage = plan("FROM bb AS a\nONBUILD RUN later\nFROM a\n");
        assertThat(history(ofStage)).containsExactly("RUN /bin/sh -c later # buildkit");
        assertThat(config(ofStage).containsKey("OnBuild")).isFalse();
    }

    @Test
    void namedContextsOverrideStagesAndImages() throws Exception {
        BuildRequest request = new BuildRequest(
                "",
                Map.of(),
                Map.of(),
                "",
                "linux/amd64",
                Map.of("own", "local:own", "a", "docker-image://parent", "far", "ftp://x"));

        BuildPlan plan =
                plan("FROM bb AS a\nRUN not this\nFROM bb\nCOPY --from=own /x/y /\nCOPY --from=a /z /\n", request);

        BuildStep.Copy last = (BuildStep.Copy) plan.result();
        assertThat(last.from())
                .isInstanceOfSatisfying(
                        BuildStep.Base.class,
                        base -> assertThat(base.image().name()).isEqualTo("docker.io/library/parent:latest"));
        BuildStep.NamedContext own = (BuildStep.NamedContext) ((BuildStep.Copy) last.parent()).from();
        assertThat(plan.requiredPaths(own)).containsExactly("x/y");
        assertThat(plan.requiredPaths(null)).isEmpty();
        assertThatThrownBy(() -> plan("FROM far\n", request)).hasMessageContaining("invalid build context far=ftp://x");
    }

    @Test
    void entrypointResetsInheritedCmd() throws Exception {
        assertThat(config(plan("FROM bb\nENTRYPOINT [\"a\"]\n")).get("Cmd")).isNull();
        assertThat(config(plan("FROM bb\nCMD [\"b\"]\nENTRYPOINT [\"a\"]\n")).get("Cmd"))
                .isEqualTo(List.of("b"));
        assertThat(config(plan("FROM bb\nCMD [\"b\"]\nFROM 0\nENTRYPOINT [\"a\"]\n"))
                        .get("Cmd"))
                .isNull();
    }

    @Test
    void buildsFromScratch() throws Exception {
        BuildPlan plan = plan("FROM scratch\nCOPY a b /c\n");

        assertThat(config(plan))
                .isEqualTo(Map.of(
                        "Env",
                        List.of("PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"),
                        "WorkingDir",
                        "/"));
        assertThat(plan.config()).containsEntry("architecture", "amd64").containsEntry("os", "linux");
        assertThat(((BuildStep.Copy) plan.result()).parent()).isInstanceOf(BuildStep.Scratch.class);
    }

    @Test
    void parsesMounts() throws Exception {
        BuildStep.Run step = run(plan("""
                FROM bb AS a
                FROM bb
                WORKDIR /w
                RUN --mount=target=m,from=a,src=/x,rw --mount=type=cache,target=/c,id=$PATH --mount=type=tmpfs,dst=/t,size=1m true
                """).result());

        assertThat(step.mounts())
                .extracting(
                        BuildStep.Mount::kind,
                        BuildStep.Mount::target,
                        BuildStep.Mount::readOnly,
                        BuildStep.Mount::id,
                        BuildStep.Mount::sizeBytes)
                .containsExactly(
                        org.assertj.core.groups.Tuple.tuple(BuildStep.Mount.Kind.BIND, "/w/m", false, "/w/m", 0L),
                        org.assertj.core.groups.Tuple.tuple(BuildStep.Mount.Kind.CACHE, "/c", false, "/bin", 0L),
                        org.assertj.core.groups.Tuple.tuple(BuildStep.Mount.Kind.TMPFS, "/t", false, "/t", 1L << 20));
        assertThat(step.mounts().getFirst().from()).isInstanceOf(BuildStep.Base.class);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '~', quoteCharacter = '\0', textBlock = """
            EXPOSE abc ~ invalid containerPort: abc
            STOPSIGNAL SIGFOO ~ invalid signal: SIGFOO
            ENV A=${b:1:2} ~ failed to process "${b:1:2}": unsupported modifier (:1) in substitution
            ENV A=${b:?gone} ~ failed to process "${b:?gone}": b: gone
            RUN --mount=type=foo x ~ unsupported mount type "foo"
            """)
    void reportsSameErrorsAsDocker(String instruction, String message) {
        assertThatThrownBy(() -> plan("FROM bb\n" + instruction))
                .isInstanceOfSatisfying(
                        BuildException.class, e -> assertThat(e.lines()).isEqualTo(new LineRange(2, 2)))
                .hasMessage(message);
    }

    @Test
    void doesNotResolveLaterStageAsImage() {
        assertThatThrownBy(() -> plan("FROM bb AS a\nCOPY --from=c /x /x\nFROM bb AS c\nFROM a\n"))
                .hasMessageContaining("stage needs to be defined before");
        assertThat(asked).containsExactly("bb");
    }

    @Test
    void appliesCacheMountNamespace() throws Exception {
        BuildPlan plan = plan(
                "FROM bb\nWORKDIR /app/\nRUN --mount=type=cache,id=c,target=c true\n",
                request("", Map.of("BUILDKIT_CACHE_MOUNT_NS", "shop")));

        assertThat(run(plan.result()).mounts().getFirst().id()).isEqualTo("shop/c");
        assertThat(config(plan).get("WorkingDir")).isEqualTo("/app/");
    }
}
