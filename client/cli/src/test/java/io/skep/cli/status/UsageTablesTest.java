package io.skep.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.usage.UsageReport;
import io.skep.apitypes.usage.UsageRoutes;
import io.skep.common.json.JsonView;
import io.skep.http.JsonText;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class UsageTablesTest {
    private static Map<String, Object> node(String name, double cpu) {
        return Map.of(
                "Name",
                name,
                "Host",
                Map.of(
                        "CPUs",
                        4,
                        "CPU",
                        cpu,
                        "MemoryBytes",
                        4L << 30,
                        "MemoryUsedBytes",
                        1L << 30,
                        "DiskBytes",
                        10,
                        "DiskUsedBytes",
                        5));
    }

    private static Map<String, Object> service(String name, int measured, double cpu, long memory) {
        return Map.of("Name", name, "Running", 2, "Tasks", measured, "CPU", cpu, "MemoryBytes", memory);
    }

    @Test
    void sortsByLoadAndNamesWhatIsNotMeasured() throws IOException {
        Map<String, Object> usage = Map.of(
                "Nodes", List.of(Map.of("Name", "ash", "Error", "is down"), node("elm", 0), node("oak\033", 3)),
                "Services", List.of(service("db", 2, 0.1, 3 << 20), service("web", 1, 2.5, 1 << 20)));

        assertThat(new UsageTables(parsed(usage), UsageTables.Order.CPU).lines(Integer.MAX_VALUE))
                .noneMatch(line -> line.contains("\033"))
                .map(line -> line.replaceAll(" +", " ").replaceAll("oak\\S+", "oak"))
                .containsExactly(
                        "NODE CPU CORES MEM MEMORY DISK TEMP",
                        "oak 75% 3.00 / 4 25% 1 GiB / 4 GiB 50% -",
                        "elm 0% 0.00 / 4 25% 1 GiB / 4 GiB 50% -",
                        "ash - - - - - - is down",
                        "",
                        "SERVICE TASKS CORES MEMORY",
                        "web 2 2.50 1 MiB 1 not measured",
                        "db 2 0.10 3 MiB");
        assertThat(new UsageTables(parsed(usage), UsageTables.Order.MEMORY)
                        .lines(20)
                        .getLast())
                .startsWith("web");
    }

    @Test
    void fitsTheScreen() throws IOException {
        Map<String, Object> usage = Map.of(
                "Nodes",
                        IntStream.range(0, 50)
                                .mapToObj(i -> node("n" + i, i / 50.0))
                                .toList(),
                "Services",
                        IntStream.range(0, 200)
                                .mapToObj(i -> service("s" + i, 2, i, 0))
                                .toList());

        assertThat(new UsageTables(parsed(usage), UsageTables.Order.CPU).lines(23))
                .hasSize(23)
                .contains("and 41 more", "and 191 more");
    }

    private static UsageReport parsed(Map<String, Object> usage) throws IOException {
        return UsageRoutes.CURRENT
                .response()
                .read(JsonView.read(JsonText.compact(usage).getBytes(StandardCharsets.UTF_8)));
    }
}
