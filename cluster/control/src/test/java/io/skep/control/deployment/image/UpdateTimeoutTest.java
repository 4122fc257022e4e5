package io.skep.control.deployment.image;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.label.SkepLabel;
import io.skep.control.ControlFixtures;
import io.skep.store.ClusterState;
import io.skep.wire.ServiceSpec;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UpdateTimeoutTest {
    private static final String KEY = SkepLabel.UPDATE_TIMEOUT.key();

    @Test
    void theLabelReplacesFiveMinutes() {
        assertThat(timeout(Map.of())).hasMinutes(5);
        assertThat(timeout(Map.of(KEY, "1h30m"))).hasMinutes(90);
    }

    @ParameterizedTest
    @ValueSource(strings = {"0", "25h"})
    void aTimeThatNoUpdateAcceptsIsRejected(String value) {
        assertThatThrownBy(() -> timeout(Map.of(KEY, value))).hasMessageContaining("expected between 1s and 24h");
    }

    private static Duration timeout(Map<String, String> labels) {
        ServiceSpec.Builder spec = ControlFixtures.spec("web", 1);
        spec.getAnnotationsBuilder().putLabels(SkepLabel.UPDATE.key(), "digest").putAllLabels(labels);
        return requireNonNull(ImageUpdatePolicy.parse(ClusterState.empty(), spec.build()))
                .timeout();
    }
}
