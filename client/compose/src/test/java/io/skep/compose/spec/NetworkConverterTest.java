package io.skep.compose.spec;

import static io.skep.compose.file.TestJson.assertJson;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.json.JsonView;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Maps network attachments, and the networks that a stack creates. */
class NetworkConverterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | [{Target: app_default, Aliases: [web]}]
            network_mode: default | [{Target: app_default, Aliases: [web]}]
            network_mode: bridge | [{Target: bridge}]
            network_mode: none | null
            networks: [proxy, back] | [{Target: app_back, Aliases: [web]}, {Target: proxy, Aliases: [web]}]
            networks: {back: {aliases: [www, api]}} | [{Target: app_back, Aliases: [www, api, web]}]
            networks: {back: {driver_opts: {a: 1}}} \
                | [{Target: app_back, Aliases: [web], DriverOpts: {a: "1"}}]
            networks: [outside] | [{Target: host}]
            """)
    void attachments(String keys, String expected) throws Exception {
        assertJson(
                Conversion.service(
                                keys,
                                "networks: {back: {}, proxy: {external: true}, outside: {external: true, name: host}}")
                        .at("TaskTemplate", "Networks"),
                expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `` | Name | app_back
            name: other | Name | other
            `` | Driver | overlay
            driver: bridge | Driver | overlay
            driver: macvlan | Driver | macvlan
            `` | Attachable | false
            attachable: true | Attachable | true
            internal: true | Internal | true
            enable_ipv6: true | EnableIPv6 | true
            labels: [a=b] | Labels | {a: b, com.docker.stack.namespace: app}
            driver_opts: {encrypted: "", com.docker.network.bridge.name: br0} | Options | {encrypted: ""}
            ipam: {config: [{subnet: 10.5.0.0/16, ip_range: 10.5.1.0/24, gateway: 10.5.0.9}]} | IPAM \
                | {Config: [{Subnet: 10.5.0.0/16, IPRange: 10.5.1.0/24, Gateway: 10.5.0.9}]}
            """)
    void onlyTheUsedNetworkIsCreated(String keys, String field, String expected) throws Exception {
        StackModel stack = Conversion.stack("networks: [back]", "networks: {unused: {}, back: {" + keys + "}}");

        assertThat(stack.networks()).hasSize(1);
        assertJson(new JsonView(stack.networks().getFirst().spec()).at(field), expected);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            networks: [back] | `` | services.web.networks.back \
                | "back" is not declared; add it under the top-level key networks
            networks: [back], network_mode: host | networks: {back: {}} | services.web.network_mode \
                | network_mode and networks exclude each other; remove one
            """)
    void errors(String keys, String topLevel, String key, String message) throws Exception {
        Conversion.assertError(keys, topLevel, key, message);
    }
}
