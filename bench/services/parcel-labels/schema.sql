CREATE TABLE parcels (reference text PRIMARY KEY, address text NOT NULL);
CREATE TABLE labels (parcel text PRIMARY KEY REFERENCES parcels, tracking_number serial);
