/**
 * The age file encryption format, version 1, with X25519 keys and passphrases.
 *
 * <p>Start with {@link AgeFile}, {@link AgePrivateKey} and {@link AgePassphrase}.
 */
@NullMarked
package io.skep.backup.file.age;

import org.jspecify.annotations.NullMarked;
