package io.skep.builder.plan;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RemoteUrlTest {
    @Test
    void distinguishesGitFromHttpUrls() {
        assertThat(RemoteUrl.parse("https://h/r.git#v1:sub"))
                .contains(new RemoteUrl("https://h/r.git", true, "v1", "sub"));
        assertThat(RemoteUrl.parse("git@h:a/r")).contains(new RemoteUrl("git@h:a/r", true, "", ""));
        assertThat(RemoteUrl.parse("ssh://me@h/r#:sub")).contains(new RemoteUrl("ssh://me@h/r", true, "", "sub"));
        assertThat(RemoteUrl.parse("https://h/r.git.tar?x=.git"))
                .map(RemoteUrl::isGit)
                .contains(false);
        assertThat(RemoteUrl.parse("a/b.git")).isEmpty();
        assertThat(RemoteUrl.parse("file:///etc")).isEmpty();
    }

    @Test
    void redactsUrlCredentials() {
        assertThat(RemoteUrl.redactCredentials("ADD https://me:word@h/x git://t@g/ /"))
                .isEqualTo("ADD https://xxxxx@h/x git://xxxxx@g/ /");
        assertThat(RemoteUrl.redactCredentials("ADD https://h/a@b /")).isEqualTo("ADD https://h/a@b /");
    }

    @Test
    void derivesFileNameFromUrl() {
        assertThat(RemoteUrl.parse("https://h/a/b.txt?c=/d#e").orElseThrow().fileName())
                .isEqualTo("b.txt");
        assertThat(RemoteUrl.parse("https://h").orElseThrow().fileName()).isEqualTo("download");
        assertThat(RemoteUrl.parse("https://h/a/..").orElseThrow().fileName()).isEqualTo("download");
    }
}
