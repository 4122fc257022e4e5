/** The cluster's status, explanations, node conditions and network checks. */
@NullMarked
package io.skep.apitypes.status;

import org.jspecify.annotations.NullMarked;
