package io.skep.build;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class RemoteTest {
    @Test
    void tellsRepositoriesFromFiles() {
        assertThat(Remote.of("https://h/r.git#v1:sub")).contains(new Remote("https://h/r.git", true, "v1", "sub"));
        assertThat(Remote.of("git@h:a/r")).contains(new Remote("git@h:a/r", true, "", ""));
        assertThat(Remote.of("ssh://me@h/r#:sub")).contains(new Remote("ssh://me@h/r", true, "", "sub"));
        assertThat(Remote.of("https://h/r.git.tar?x=.git")).map(Remote::isGit).contains(false);
        assertThat(Remote.of("a/b.git")).isEmpty();
        assertThat(Remote.of("file:///etc")).isEmpty();
    }

    @Test
    void showsNoLogins() {
        assertThat(Remote.withoutLogins("ADD https://me:word@h/x git://t@g/ /"))
                .isEqualTo("ADD https://xxxxx@h/x git://xxxxx@g/ /");
        assertThat(Remote.withoutLogins("ADD https://h/a@b /")).isEqualTo("ADD https://h/a@b /");
    }

    @Test
    void namesFilesAsTheyAreCalledThere() {
        assertThat(Remote.of("https://h/a/b.txt?c=/d#e").orElseThrow().fileName())
                .isEqualTo("b.txt");
        assertThat(Remote.of("https://h").orElseThrow().fileName()).isEqualTo("download");
        assertThat(Remote.of("https://h/a/..").orElseThrow().fileName()).isEqualTo("download");
    }
}
