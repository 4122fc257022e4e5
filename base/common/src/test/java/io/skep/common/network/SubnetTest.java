package io.skep.common.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.property.Between;
import io.skep.property.Length;
import io.skep.property.Property;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Arrays;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("parser")
class SubnetTest {
    @ParameterizedTest
    @CsvSource({
        "10.0.0.0/8, 10.1.0.0/16, true",
        "10.1.0.0/16, 10.0.0.0/8, true",
        "10.1.0.0/16, 10.2.0.0/16, false",
        "10.1.2.3/16, 10.1.9.0/24, true",
        "fd00::/8, fd12:3::/64, true",
        "fd00::/64, 10.0.0.0/8, false",
        "0.0.0.0/0, ::/0, false",
    })
    void overlaps(String one, String other, boolean expected) {
        assertThat(Subnet.parse(one).overlaps(Subnet.parse(other))).isEqualTo(expected);
        assertThat(Subnet.parse(other).overlaps(Subnet.parse(one))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({
        "0:0:0:0:0:0:0:0, ::",
        "fd00:0:0:0:0:0:0:1, fd00::1",
        "1:0:0:2:0:0:0:3, 1:0:0:2::3",
        "1:2:3:4:5:6:7:8, 1:2:3:4:5:6:7:8",
        "0:0:0:0:0:0:0:1, ::1",
        "1:0:0:0:0:0:0:0, 1::",
        "10.0.0.1, 10.0.0.1",
    })
    void formatsShortestText(String address, String expected) {
        assertThat(Subnet.text(Subnet.address(address))).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"10.0.0.0", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/x", "name/8", "fd00::/129", "/8"})
    void rejectsInvalidCidr(String text) {
        assertThatThrownBy(() -> Subnet.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessage("invalid CIDR address: " + text);
    }

    @ParameterizedTest
    @CsvSource({
        "10.0.1.77/24, 10.0.1.0/24",
        "0.0.0.0/0, 0.0.0.0/0",
        "255.255.255.255/32, 255.255.255.255/32",
        "fd00:0:0:1::5/64, fd00:0:0:1::/64",
        "2001:db8:0:1:1:1:1:1/128, 2001:db8:0:1:1:1:1:1/128",
        "::1/128, ::1/128"
    })
    void dropsTheBitsAfterThePrefix(String text, String subnet) {
        assertThat(Subnet.parseNetwork(text)).hasToString(subnet);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "10.0.0.0",
                "10.0.0/8",
                "10.0.0.0/33",
                "10.0.0.0/-1",
                "10.0.0.0/",
                "host/8",
                "fe80::1%1/64",
                "1.2.3.4.5/8",
                "10.0.0.256/8",
                "/8",
                "::g/64"
            })
    void rejectsInvalidSubnets(String text) {
        assertThatIllegalArgumentException().isThrownBy(() -> Subnet.parseNetwork(text));
    }

    @Property
    void mapsAddressesToOffsets(
            @Length(min = 16, max = 16) byte[] address, @Between(min = 1, max = 128) int prefix, boolean ipv4)
            throws UnknownHostException {
        byte[] own = ipv4 ? Arrays.copyOf(address, 4) : address;
        int length = ipv4 ? (prefix + 3) / 4 : prefix;
        InetAddress member = InetAddress.getByAddress(own);
        Subnet subnet = Subnet.parseNetwork(Subnet.text(member) + "/" + length);
        long offset = subnet.offset(member);
        if (offset >= 0) {
            assertThat(offset).isLessThan(subnet.offsetCount());
            assertThat(Subnet.parseHost(Subnet.text(subnet.at(offset)))).isEqualTo(member);
        } else {
            assertThat(8 * own.length - length).isGreaterThan(62);
        }
    }

    @Property
    void containsExactlyTheAddressesWithItsPrefix(
            @Length(min = 16, max = 16) byte[] address, @Between(max = 128) int length, @Between(max = 127) int flipped)
            throws UnknownHostException {
        byte[] other = address.clone();
        other[flipped / 8] ^= (byte) (0x80 >> (flipped % 8));
        Subnet subnet = new Subnet(Inet6Address.getByAddress(null, address, 0), length);
        assertThat(subnet.contains(Inet6Address.getByAddress(null, other, 0))).isEqualTo(flipped >= length);
    }

    @Test
    void onlyTheFirstAddressesOfAHugeSubnetHaveOffsets() {
        Subnet subnet = Subnet.parseNetwork("fd00::/64");
        assertThat(subnet.offset(Subnet.parseHost("fd00::3fff:ffff:ffff:ffff"))).isEqualTo(subnet.offsetCount() - 1);
        assertThat(subnet.offset(Subnet.parseHost("fd00::4000:0:0:0"))).isEqualTo(-1);
        assertThat(subnet.offset(Subnet.parseHost("fc00::"))).isEqualTo(-1);
    }

    @Property
    void overlapsOnlyWhenAnAddressIsShared(
            @Between(max = 255) long first,
            @Between(min = 24, max = 32) int firstPrefix,
            @Between(max = 255) long second,
            @Between(min = 24, max = 32) int secondPrefix) {
        Subnet one = Subnet.parseNetwork("10.0.0." + first + "/" + firstPrefix);
        Subnet other = Subnet.parseNetwork("10.0.0." + second + "/" + secondPrefix);
        boolean shared = false;
        for (int i = 0; i < 256; i++) {
            InetAddress address = Subnet.parseHost("10.0.0." + i);
            shared |= one.offset(address) >= 0 && other.offset(address) >= 0;
        }
        assertThat(one.overlaps(other)).isEqualTo(shared).isEqualTo(other.overlaps(one));
    }
}
