package io.skep.backup.file.age;

import java.io.IOException;

/** A public key or passphrase that an age file is encrypted to. */
public interface AgeRecipient {
    /** Encrypts the key of one file. */
    AgeStanza wrap(byte[] fileKey) throws IOException;
}
