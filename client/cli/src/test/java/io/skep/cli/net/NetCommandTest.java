package io.skep.cli.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.status.StatusRoutes;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class NetCommandTest {
    private final StringWriter out = new StringWriter();

    @Test
    void printsDifferencesWithFixes() throws IOException {
        Map<String, String> difference = Map.of("Where", "network größe", "What", "it is gone", "WayOut", "make it");
        assertThat(NetCommand.print(
                        StatusRoutes.NETWORK_CHECK
                                .response()
                                .read(new JsonView(Map.of("Differences", List.of(difference)))),
                        new PrintWriter(out, true)))
                .isEqualTo(1);
        assertThat(out.toString()).isEqualTo("network größe: it is gone\n  > make it\n");
    }

    @Test
    void succeedsWithoutDifferences() throws IOException {
        assertThat(NetCommand.print(
                        StatusRoutes.NETWORK_CHECK.response().read(new JsonView(Map.of("Differences", List.of()))),
                        new PrintWriter(out, true)))
                .isZero();
    }
}
