package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Maps limits and reservations. As in Docker, size units are powers of 1024. */
class ResourceConverterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | {}
            cpus: 0.001 | {Limits: {NanoCPUs: 1000000}}
            cpus: "4.35" | {Limits: {NanoCPUs: 4350000000}}
            cpu_quota: 75000, cpu_period: 50000 | {Limits: {NanoCPUs: 1500000000}}
            cpu_quota: -1, cpu_period: 50000 | {}
            mem_limit: 1.5G | {Limits: {MemoryBytes: 1610612736}}
            mem_limit: 300mb | {Limits: {MemoryBytes: 314572800}}
            mem_limit: 8000000 | {Limits: {MemoryBytes: 8000000}}
            mem_limit: 8m, memswap_limit: 8m | {Limits: {MemoryBytes: 8388608}, SwapBytes: 0}
            mem_limit: 8m, memswap_limit: -1 | {Limits: {MemoryBytes: 8388608}, SwapBytes: -1}
            mem_limit: 8m, memswap_limit: 0 | {Limits: {MemoryBytes: 8388608}}
            mem_swappiness: 0 | {MemorySwappiness: 0}
            mem_limit: 1g, deploy: {resources: {limits: {memory: 1024M}}} \
                | {Limits: {MemoryBytes: 1073741824}}
            cpus: 0.5, deploy: {resources: {limits: {cpus: "0.50", pids: 9}}} \
                | {Limits: {NanoCPUs: 500000000, Pids: 9}}
            deploy: {resources: {reservations: {cpus: "0.25", memory: 20M}}} \
                | {Reservations: {NanoCPUs: 250000000, MemoryBytes: 20971520}}
            deploy: {resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: ssd, \
            value: 2}}]}}} \
                | {Reservations: {GenericResources: [{DiscreteResourceSpec: {Kind: ssd, Value: 2}}]}}
            """)
    void resources(String keys, String expected) throws Exception {
        assertJson(Conversion.service(keys).at("TaskTemplate", "Resources"), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            cpus: -1 | cpus | invalid value "-1": expected a number such as 0.5
            cpus: 1, cpu_quota: 1000 | cpu_quota | cpu_quota and cpus exclude each other; remove one
            cpus: 0.5, deploy: {resources: {limits: {cpus: 0.6}}} | cpus \
                | differs from services.web.deploy.resources.limits.cpus; remove one
            mem_limit: lots | mem_limit \
                | invalid size "lots": expected a number with an optional unit k, m or g
            memswap_limit: 1g | memswap_limit | needs a memory limit that is not larger; set mem_limit
            mem_limit: 2g, memswap_limit: 1g | memswap_limit \
                | needs a memory limit that is not larger; set mem_limit
            """)
    void errors(String keys, String key, String message) throws Exception {
        Conversion.assertError(keys, "", "services.web." + key, message);
    }
}
