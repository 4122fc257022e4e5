package io.skep.certs.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.certs.CredentialException;
import io.skep.property.Property;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("parser")
class HostsFileTest {
    @TempDir
    private Path directory;

    @Test
    void parsesHostsCommentsAndWhitespace() throws Exception {
        String text = "# my boards\r\n\r\npi-1\t10.0.0.11   pi-1.lan # the old one\r\n  win2 FD00::2 \r\n";

        List<HostsFile.HostEntry> machines = HostsFile.parse(text, "hosts");

        assertThat(machines)
                .containsExactly(
                        new HostsFile.HostEntry(
                                "pi-1",
                                List.of(new HostAddress("10.0.0.11", true), new HostAddress("pi-1.lan", false))),
                        new HostsFile.HostEntry("win2", List.of(new HostAddress("fd00::2", true))));
    }

    @Test
    void parsesEtcHostsFormat() throws Exception {
        String text = """
                127.0.0.1 localhost
                127.0.1.1 desk
                ::1       ip6-localhost ip6-loopback
                ff02::1   ip6-allnodes
                10.0.0.11 oak oak.lan
                fd00::11  oak
                10.0.0.12 elm
                """;

        assertThat(HostsFile.parse(text, "hosts"))
                .containsExactly(
                        new HostsFile.HostEntry(
                                "oak",
                                List.of(
                                        new HostAddress("10.0.0.11", true),
                                        new HostAddress("oak.lan", false),
                                        new HostAddress("fd00::11", true))),
                        new HostsFile.HostEntry("elm", List.of(new HostAddress("10.0.0.12", true))));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Name Address\noak *.lan 10.0.0.11 10.0.0.11",
                "\n# boards\nHostname;IP\noak;*.lan;10.0.0.11",
                "oak, *.lan, 10.0.0.11,",
                "\"Host name\",\"IP address\"\n\"oak\",\"*.lan\",\"10.0.0.11\",\"\"",
                "sep=;\nRechner;IP-Adresse\n;\n\"# shelf\";\noak;\"*.lan, 10.0.0.11\"",
                "\"oak *.lan 10.0.0.11\"",
            })
    void parsesCommonListFormats(String text) throws Exception {
        assertThat(HostsFile.parse(text, "hosts"))
                .containsExactly(new HostsFile.HostEntry(
                        "oak", List.of(new HostAddress("*.lan", false), new HostAddress("10.0.0.11", true))));
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void honoursByteOrderMark(String charset) throws Exception {
        Path file = directory.resolve("hosts");
        Files.write(file, "\uFEFFoak 10.0.0.11\r\n".getBytes(Charset.forName(charset)));

        assertThat(HostsFile.read(file))
                .containsExactly(new HostsFile.HostEntry("oak", List.of(new HostAddress("10.0.0.11", true))));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "a|hosts, line 2: a has no address; expected NAME ADDRESS [ADDRESS…]",
                "a/b 10.0.0.1|hosts, line 2: invalid name \"a/b\": expected",
                ".. 10.0.0.1|hosts, line 2: invalid name \"..\": expected",
                "\"my pi\";10.0.0.2|hosts, line 2: invalid name \"my pi\": expected",
                "ca 10.0.0.1|hosts, line 2: invalid name \"ca\": reserved for the CA",
                "a 10.0.0.1:2376|hosts, line 2: invalid address \"10.0.0.1:2376\": omit the port",
                "a tcp://b|hosts, line 2: invalid address \"tcp://b\": omit the scheme",
                "a 10.0.0.256|hosts, line 2: invalid address \"10.0.0.256\": IPv4 octets",
                "a 10.0.0|hosts, line 2: invalid address \"10.0.0\": expected a DNS name or an IP address",
                "a b_-|hosts, line 2: invalid address \"b_-\": expected a DNS name or an IP address",
                "a fe80::1%eth0|hosts, line 2: invalid address \"fe80::1%eth0\": omit the IPv6 zone",
                "a 1::2::3|hosts, line 2: invalid address \"1::2::3\": malformed IPv6 address",
                "FIRST b|hosts, line 2: FIRST is already listed in line 1",
                "a *.lan|hosts, line 2: a has only the wildcard address *.lan",
                "*.lan 10.0.0.2|hosts, line 2: invalid name \"*.lan\": expected",
                "a 10.0.0.1|hosts, line 2: 10.0.0.1 is already listed in line 1; give each host a unique address",
                "10.0.0.2|hosts, line 2: 10.0.0.2 has no name",
                "10.0.0.300 a|hosts, line 2: invalid address \"10.0.0.300\": IPv4 octets",
                "10.0.0.1 a|hosts, line 2: 10.0.0.1 is already listed in line 1",
            })
    void errorsNameTheLineAndTheWord(String line, String message) {
        assertThatThrownBy(() -> HostsFile.parse("first 10.0.0.1\n" + line + "\n", "hosts"))
                .isInstanceOf(CredentialException.class)
                .hasMessageStartingWith(message);
    }

    @ParameterizedTest
    @ValueSource(strings = {"Kone;Osoite", "Name;IP;Location", "Inventory"})
    void rejectsUnknownHeader(String title) {
        assertThatThrownBy(() -> HostsFile.parse(title + "\noak;10.0.0.11\n", "hosts"))
                .hasMessageStartingWith("hosts, line 1: \"" + title.replace(';', ' ') + "\" looks like a header");
    }

    @Test
    void shortFirstHostIsNotAHeader() throws Exception {
        assertThat(HostsFile.parse("nas nas\noak 10.0.0.11\n", "hosts")).hasSize(2);
        assertThat(HostsFile.parse("one oak\ntwo elm\n", "hosts")).hasSize(2);
    }

    @Test
    void reportsInvalidFiles() throws Exception {
        Path file = directory.resolve("hosts");
        assertThatThrownBy(() -> HostsFile.read(file)).hasMessageStartingWith(file + " does not exist");
        Files.writeString(file, "# nothing\n");
        assertThatThrownBy(() -> HostsFile.read(file)).hasMessageStartingWith(file + " lists no hosts");
        Files.write(file, new byte[] {(byte) 0xe9, '\n'});
        assertThatThrownBy(() -> HostsFile.read(file)).hasMessageContaining("is not UTF-8");
        assertThatThrownBy(() -> HostsFile.read(directory)).isInstanceOf(CredentialException.class);
    }

    @ParameterizedTest
    @CsvSource({
        "10.0.0.01, 10.0.0.1",
        "[2001:DB8:0:0:0:0:0:1], 2001:db8::1",
        "::, ::",
        "::1, ::1",
        "1::, 1::",
        "Host.Example, host.example",
        "*.example.org, *.example.org",
        "1:0:0:2:0:0:0:3, 1:0:0:2::3"
    })
    void normalizesAddresses(String written, String text) throws Exception {
        assertThat(HostAddress.parse(written).text()).isEqualTo(text);
    }

    @Property
    void parsesOrRejectsAnyText(String text) {
        try {
            assertThat(HostsFile.parse(text, "hosts")).isNotEmpty();
        } catch (CredentialException e) {
            assertThat(e.getMessage()).startsWith("hosts");
        }
    }

    @Property
    void acceptedAddressRoundTrips(String text) throws Exception {
        HostAddress address;
        try {
            address = HostAddress.parse(text);
        } catch (CredentialException e) {
            assertThat(e.getMessage()).startsWith("invalid address");
            return;
        }
        assertThat(HostAddress.parse(address.text())).isEqualTo(address);
    }
}
