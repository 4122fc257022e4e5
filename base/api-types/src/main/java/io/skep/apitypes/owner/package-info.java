/** The files of the cluster's owner. */
@NullMarked
package io.skep.apitypes.owner;

import org.jspecify.annotations.NullMarked;
