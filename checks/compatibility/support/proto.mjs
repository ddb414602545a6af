import protobuf from 'protobufjs';

export const parseProto = (text) =>
  protobuf.parse(text, protobuf.Root.fromJSON(protobuf.common.get('google/protobuf/struct.proto')), { keepCase: true })
    .root;
