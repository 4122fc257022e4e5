package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import io.skep.daemon.adopt.LayerChanges.Part;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

final class LayerChangesTest {
    /** Takes the lines of {@code docker diff}. */
    private static LayerChanges changes(Stream<String> lines, String... mounts) {
        return new LayerChanges(
                lines.map(line -> new JsonView(Map.of(
                                "Kind", BigDecimal.valueOf("CAD".indexOf(line.charAt(0))), "Path", line.substring(2))))
                        .toList(),
                Set.of(mounts));
    }

    @Test
    void noArchiveIncludesAVolume() {
        LayerChanges changes = changes(
                Stream.of("A /srv", "A /srv/data", "A /srv/database", "A /srv/database/1", "D /etc/motd"), "/srv/data");

        assertThat(changes.parts())
                .containsExactly(new Part("/etc", false), new Part("/srv", false), new Part("/srv/database", true));
        assertThat(changes.deleted()).containsExactly("/etc/motd");
    }

    @Test
    void manyChangesBecomeOneArchiveUnlessAMountIsAmongThem() {
        List<String> lines =
                IntStream.range(0, 100).mapToObj(number -> "C /app/" + number).toList();

        assertThat(changes(lines.stream()).parts()).containsExactly(new Part("/app", true));
        assertThat(changes(lines.stream(), "/app/data").parts()).hasSize(101).noneMatch(Part::whole);
    }
}
