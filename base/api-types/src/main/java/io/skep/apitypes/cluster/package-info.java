/** Features and settings of the whole cluster. */
@NullMarked
package io.skep.apitypes.cluster;

import org.jspecify.annotations.NullMarked;
