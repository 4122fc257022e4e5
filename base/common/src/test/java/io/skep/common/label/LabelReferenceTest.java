package io.skep.common.label;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel.Origin;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Generates docs/reference/labels.md from the label table, and fails if the committed page differs. */
class LabelReferenceTest {
    private static final Path PAGE = Path.of("../../docs/reference/labels.md");
    private static final String HEADER = "| label | on | value | effect | access |";

    @Test
    void committedPageIsUpToDate() throws IOException {
        String page = """
                # Labels

                Skep's labels start with `io.skep`. Docker's own labels, such as `com.docker.stack.namespace`, keep their meaning.

                Set them with the usual Docker commands. This lets a worker pull every image of the cluster registry:

                    skep node label pi-4 io.skep.registry=pull

                `LabelReferenceTest` generates this page from the label table.

                ## Labels that you set

                `volume` is a volume of a service. `access` is what an operator may need under [access control](../guides/access-control.md).

                %s

                In a stack file, service labels go under `deploy.labels`. An invalid value is rejected when the service is created or updated. A label that
                misspells one of these gets a warning with each change of a service that has it, or whose volume, network, secret or config has it. For a node,
                the warning is in the leader's log.

                ```text
                unknown service label io.skep.shm_size has no effect; did you mean io.skep.shm-size?
                ```

                A new misspelling of a label that restricts access is rejected: `io.skep.proxy.access`, `io.skep.proxy.login`, `io.skep.proxy.login-exempt`,
                `io.skep.network-mode` and `io.skep.security-opt`. So is an unknown key beside `io.skep.proxy.host` or `io.skep.update` that has their prefix.

                **`io.skep.name`** may be a service label or a container label of the service; the service label wins. `*` and `*.apps` match every name that
                nothing else has, for a reverse proxy.

                **`io.skep.registry`** is a node label, not an engine label. Without it, a worker may pull only from the repositories that its apps use, and from the
                pull-through cache. Managers need no label. With access control enabled, `push` is also required before other nodes accept a tag that exists only
                on that worker.

                ## Labels that Skep sets

                %s

                A node with `io.skep.without-executor` is drained and cannot be set to `active`; it becomes active again when it registers with a working engine.
                `docker node inspect` shows engine labels under `Description.Engine.Labels`.

                ## Internal labels

                These appear in containerd's `skep` namespace and in exported build caches. Do not change them.

                %s
                """.formatted(
                        table(HEADER, Origin.USER, LabelReferenceTest::cells),
                        table(HEADER, Origin.SKEP, LabelReferenceTest::cells),
                        table("| label | on | purpose |", Origin.INTERNAL, LabelReferenceTest::internalCells));
        Path generated = Files.createDirectories(Path.of("target")).resolve(PAGE.getFileName());
        Files.writeString(generated, page);

        assertThat(PAGE)
                .as(
                        "to update the page: cp %s %s",
                        generated.toAbsolutePath(), PAGE.toAbsolutePath().normalize())
                .hasSameTextualContentAs(generated);
    }

    private static List<String> cells(SkepLabel label) {
        String access = switch (label.access().rule()) {
            case OPERATOR -> "";
            case GRANT -> "the grant `" + label.access().grant() + "`";
            case SCOPE -> "a role on what it refers to";
            case ADMIN -> "administrators only";
        };
        return List.of("`" + label.key() + "`", targets(label), label.value, label.effect, access);
    }

    private static List<String> internalCells(SkepLabel label) {
        String key = label.key().replaceFirst("/$", "/REPOSITORY").replaceFirst("\\.$", ".*");
        return List.of("`" + key + "`", targets(label), label.effect);
    }

    private static String targets(SkepLabel label) {
        return label.targets().stream().map(LabelTarget::toString).collect(Collectors.joining(", "));
    }

    private static String table(String header, Origin origin, Function<SkepLabel, List<String>> cells) {
        return header + "\n" + header.replaceAll("[^|]+", "---") + "\n"
                + Stream.of(SkepLabel.values())
                        .filter(label -> label.origin() == origin)
                        .sorted(Comparator.comparing(SkepLabel::key))
                        .map(label -> "| " + String.join(" | ", cells.apply(label)) + " |")
                        .collect(Collectors.joining("\n"));
    }
}
