package io.skep.control.command;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.wire.ContainerSpec;
import io.skep.wire.Mount;
import io.skep.wire.ServiceSpec;
import java.util.List;
import org.junit.jupiter.api.Test;

final class ListOrderTest {
    @Test
    void aReorderingChangesNothing() {
        ServiceSpec current = spec(List.of("b", "a"));

        assertThat(ListOrder.keep(spec(List.of("a", "b")), current)).isEqualTo(current);
    }

    @Test
    void otherItemsKeepTheirOrder() {
        ServiceSpec given = spec(List.of("a", "c"));

        assertThat(ListOrder.keep(given, spec(List.of("b", "a")))).isEqualTo(given);
    }

    @Test
    void theOrderOfTwoValuesOfAVariableCounts() {
        assertThat(ListOrder.keep(spec(List.of("A=1", "A=2")), spec(List.of("A=2", "A=1")))
                        .getTask()
                        .getContainer()
                        .getEnvList())
                .containsExactly("A=1", "A=2");
    }

    private static ServiceSpec spec(List<String> names) {
        ServiceSpec.Builder spec = ServiceSpec.newBuilder();
        ContainerSpec.Builder container = spec.getTaskBuilder().getContainerBuilder();
        for (String name : names) {
            container.addMounts(Mount.newBuilder().setSource(name).setTarget("/" + name));
            container.addUlimitsBuilder().setName(name);
            container.addEnv(name).addGroups(name).addCapabilityAdd(name);
            spec.getTaskBuilder().getPlacementBuilder().addConstraints(name);
        }
        return spec.build();
    }
}
