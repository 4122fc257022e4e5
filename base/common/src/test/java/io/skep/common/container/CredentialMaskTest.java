package io.skep.common.container;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class CredentialMaskTest {
    @Test
    void masksEachFormOfAMountPassword() {
        assertThat(CredentialMask.mountOptions("username=bee,password=ho,,ney,vers=3.0,pass=wax,nopass=1"))
                .isEqualTo("username=bee,password=********,vers=3.0,pass=********,nopass=1");
        assertThat(CredentialMask.mountOptions("user=bee%honey,ro")).isEqualTo("user=bee%********,ro");
        assertThat(CredentialMask.mountOptions("name=bee,secret=honey")).isEqualTo("name=bee,secret=********");
        assertThat(CredentialMask.mountOptions("sep=!user=bee!pass=honey")).isEqualTo("********");
    }

    @Test
    void masksAllOptionsOfAVolumePluginAndTheSensitiveOnesOfALogDriver() {
        assertThat(CredentialMask.volumeOption("local", "device", "//nas/films"))
                .isEqualTo("//nas/films");
        assertThat(CredentialMask.volumeOption("rclone", "remote", "honey")).isEqualTo("********");
        assertThat(CredentialMask.logOption("max-size", "1m")).isEqualTo("1m");
        assertThat(CredentialMask.logOption("splunk-token", "honey")).isEqualTo("********");
        assertThat(CredentialMask.logOption("loki-url", "https://bee:honey@logs"))
                .isEqualTo("********");
    }
}
