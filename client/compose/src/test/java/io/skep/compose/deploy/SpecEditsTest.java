package io.skep.compose.deploy;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SpecEditsTest {
    @ParameterizedTest
    @ValueSource(strings = {"Secrets", "Configs"})
    void referencesKeepTheirDeployedOrder(String field) {
        JsonView deployed = new JsonView(spec(field, "b", "a"));

        assertThat(SpecEdits.inDeployedOrder(spec(field, "a", "b"), deployed)).isEqualTo(spec(field, "b", "a"));
        assertThat(SpecEdits.inDeployedOrder(spec(field, "a", "c"), deployed)).isEqualTo(spec(field, "a", "c"));
    }

    private static Map<String, Object> spec(String field, String... targets) {
        List<?> references = Stream.of(targets)
                .map(target -> Map.of("File", Map.of("Name", target)))
                .toList();
        return Map.of("TaskTemplate", Map.of("ContainerSpec", Map.of(field, references)));
    }
}
