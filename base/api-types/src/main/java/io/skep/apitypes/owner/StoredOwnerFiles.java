package io.skep.apitypes.owner;

import com.google.protobuf.ByteString;

/**
 * The cluster's copy of the owner's files.
 *
 * @param data the last stored body; empty if there is none
 */
public record StoredOwnerFiles(ByteString data) {}
